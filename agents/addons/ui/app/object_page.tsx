/** One object: its state, usage, owners and dependents, its text, which can be changed, and events. */
import { useEffect, useState } from "preact/hooks";
import type { KubeObject } from "../../../api/meta.ts";
import { ActionBar } from "./action_bar.tsx";
import { useBackKey, useLiveList, useNow, usePaced, useShell } from "./context.ts";
import { findResource, idOf } from "./discovery.ts";
import { formatAge, toneOf } from "./formats.ts";
import { exactly } from "./live_list.ts";
import { ObjectText, type ObjectTextProps } from "./object_text.tsx";
import { OwnerGraph } from "./owner_graph.tsx";
import { isName, listPath, objectPath } from "./paths.ts";
import { linkTo, type Route } from "./route.ts";
import { askScheduler } from "./scheduler_client.ts";
import { Summary } from "./summary.tsx";
import { UnknownResource } from "./unknown_resource.tsx";
import { UsageCharts } from "./usage/charts.tsx";

type Place = Omit<ObjectTextProps, "version">;

export function ObjectPage({ route }: { readonly route: Route }) {
  const { at, resources } = useShell();
  const [id = "", ...rest] = route.parts;
  const resource = findResource(resources, id);
  // A link that was written by hand can omit the `-` for no namespace.
  const [namespace = "", name = ""] = resource?.isNamespaced ? rest : ["", rest[1] || rest[0]];
  useBackKey(linkTo("list", [id], { at, namespace }));
  if (resource === undefined) return <UnknownResource name={id} />;
  if (!isName(name) || (resource.isNamespaced && !isName(namespace))) {
    return (
      <p class="problem" role="alert">
        This link names no {resource.kind}. Choose one from{" "}
        <a href={linkTo("list", [id], { at })}>the list</a>.
      </p>
    );
  }
  const Content = at === "" ? Current : Earlier;
  return (
    <section class="object">
      <Content key={`${id}/${namespace}/${name}`} {...{ resource, namespace, name }} />
      <Events kind={resource.kind} {...{ namespace, name }} />
    </section>
  );
}

/** Offers actions only for an object that was read. */
function Heading(
  { name, namespace, object, resource }: Place & { readonly object?: KubeObject | null },
) {
  const { at } = useShell();
  const rows = object ? [{ namespace, name, isCordoned: object.spec?.unschedulable === true }] : [];
  return (
    <header class="bar">
      <h1>
        <a href={linkTo("list", [idOf(resource)], { at })}>{resource.kind}</a>{" "}
        {namespace && <small>{namespace}/</small>}
        {name}
      </h1>
      <ActionBar resource={resource} rows={rows} isSelected={false} />
    </header>
  );
}

/** Follows the object. */
function Current({ resource, namespace, name }: Place) {
  const list = useLiveList(resource, namespace, { fieldSelector: `metadata.name=${name}` });
  const [row] = list?.view.shown ?? [];
  // Reads the object again when a lost connection is back, too.
  const version = usePaced(`${row?.version} ${list?.problem === null}`);
  const { session } = useShell();
  const [object, setObject] = useState<KubeObject | null>(null);
  useEffect(() => {
    session.json(objectPath(resource, namespace, name)).then(setObject, () => {});
  }, [version]);
  const node = { nodes: name, pods: object?.spec?.nodeName }[idOf(resource)];
  return (
    <>
      <Heading {...{ resource, namespace, name, object }} />
      {object && <Summary object={object} />}
      {node && <UsageCharts {...{ name, namespace, node }} />}
      {object && <OwnerGraph {...{ object, resource }} />}
      <ObjectText {...{ resource, namespace, name, version }} />
    </>
  );
}

/** Only lists can be read at a revision. */
function Earlier({ resource, namespace, name }: Place) {
  const { at, session } = useShell();
  const [found, setFound] = useState<{ object?: KubeObject; text: string } | null>(null);
  useEffect(() => {
    let isCurrent = true;
    const read = async () => {
      const query = new URLSearchParams({ fieldSelector: `metadata.name=${name}`, ...exactly(at) });
      const { apiVersion, items } = await session.json(`${listPath(resource, namespace)}?${query}`);
      if (items.length === 0) return { text: `${name} did not exist at revision ${at}.` };
      const object = { apiVersion, kind: resource.kind, ...items[0] };
      delete object.metadata.managedFields;
      return { object, text: await askScheduler(session, "yaml", { object }) };
    };
    void read().catch((error) => ({ text: String(error.message) }))
      .then((result) => isCurrent && setFound(result));
    return () => void (isCurrent = false);
  }, [at]);
  const { object, text } = found ?? {};
  return (
    <>
      <Heading {...{ resource, namespace, name, object }} />
      {object && <Summary object={object} />}
      {object && <OwnerGraph {...{ object, resource }} />}
      {object
        ? <pre class="log" tabIndex={0} aria-label={`${resource.kind} ${name} as YAML`}>{text}</pre>
        : text && <p class="problem" role="status">{text}</p>}
    </>
  );
}

interface About {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

function Events({ kind, namespace, name }: About) {
  const { resources } = useShell();
  const events = resources.find(({ group, plural }) => group === "" && plural === "events");
  const fieldSelector = `involvedObject.kind=${kind},involvedObject.name=${name}`;
  const list = useLiveList(events, namespace, { fieldSelector });
  const nowMillis = useNow();
  if (list === null || list.view.size === 0) return null;
  const column = (wanted: string) => list.columns.findIndex((one) => one.name === wanted);
  const [seen, type, reason, message] = ["Last Seen", "Type", "Reason", "Message"].map(column);
  const newest = [...list.view.all()].sort((a, b) => Number(b.cells[seen]) - Number(a.cells[seen]));
  return (
    <section>
      <h2>Events</h2>
      <table>
        <tbody>
          {newest.map(({ cells, uid }) => (
            <tr key={uid}>
              <td class="age">{formatAge(Number(cells[seen]), nowMillis)}</td>
              <td class={toneOf("Type", cells[type])}>{cells[reason]}</td>
              <td>{cells[message]}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}
