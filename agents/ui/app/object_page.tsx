/** One object: its state, usage, owners and dependents, its text, which can be changed, and events. */
import { useEffect, useState } from "preact/hooks";
import type { KubeObject } from "../../api/meta.ts";
import { ActionBar } from "./action_bar.tsx";
import { useBackKey, useLiveList, useNow, usePaced, useShell } from "./context.ts";
import { findResource, idOf, pathOf } from "./discovery.ts";
import { formatAge, toneOf } from "./formats.ts";
import { exactly } from "./live_list.ts";
import { ObjectText, type ObjectTextProps } from "./object_text.tsx";
import { OwnerGraph } from "./owner_graph.tsx";
import { linkTo, type Route } from "./route.ts";
import { askScheduler } from "./scheduler_client.ts";
import { Summary } from "./summary.tsx";
import { UnknownResource } from "./unknown_resource.tsx";
import { UsageCharts } from "./usage/charts.tsx";

type Place = Omit<ObjectTextProps, "version">;

export function ObjectPage({ route }: { readonly route: Route }) {
  const { at, resources } = useShell();
  const [id = "", namespace = "", name = ""] = route.parts;
  const resource = findResource(resources, id);
  useBackKey(linkTo("list", [id], { at, namespace }));
  if (resource === undefined) return <UnknownResource name={id} />;
  const Content = at === "" ? Current : Earlier;
  return (
    <section class="object">
      <header class="bar">
        <h1>
          <a href={linkTo("list", [idOf(resource)], { at })}>{resource.kind}</a>{" "}
          {namespace && <small>{namespace}/</small>}
          {name}
        </h1>
        <ActionBar resource={resource} rows={[{ namespace, name }]} isSelected={false} />
      </header>
      <Content key={`${id}/${namespace}/${name}`} {...{ resource, namespace, name }} />
      <Events kind={resource.kind} {...{ namespace, name }} />
    </section>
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
    session.json(pathOf(resource, namespace, name)).then(setObject, () => {});
  }, [version]);
  const node = { nodes: name, pods: object?.spec?.nodeName }[idOf(resource)];
  return (
    <>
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
      const { apiVersion, items } = await session.json(`${pathOf(resource, namespace)}?${query}`);
      if (items.length === 0) return { text: `${name} did not exist at revision ${at}.` };
      const object = { apiVersion, kind: resource.kind, ...items[0] };
      delete object.metadata.managedFields;
      return { object, text: await askScheduler(session, "yaml", { object }) };
    };
    void read().catch((error) => ({ text: String(error.message) }))
      .then((result) => isCurrent && setFound(result));
    return () => void (isCurrent = false);
  }, [at]);
  if (found === null) return null;
  const { object, text } = found;
  if (object === undefined) return <p class="problem" role="status">{text}</p>;
  return (
    <>
      <Summary object={object} />
      <OwnerGraph {...{ object, resource }} />
      <pre class="log" tabIndex={0} aria-label={`${resource.kind} ${name} as YAML`}>{text}</pre>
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
