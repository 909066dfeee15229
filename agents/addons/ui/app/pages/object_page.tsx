/** One object: its state, usage, owners and dependents, its text, which can be changed, and events. */
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { KubeObject } from "../../../../api/meta.ts";
import { ActionBar } from "../components/action_bar.tsx";
import { useBackKey, useLiveList, useNow, usePaced, useShell } from "../context.ts";
import { type ApiResource, findResource, idOf } from "../data/discovery.ts";
import { formatAge, toneOf } from "../formats.ts";
import { exactly } from "../data/live_list.ts";
import { ObjectData } from "../components/object_data.tsx";
import { ObjectText, type ObjectTextProps } from "../components/object_text.tsx";
import { OwnPods, OwnProblems } from "../components/own_pods.tsx";
import { OwnerGraph } from "../components/owner_graph.tsx";
import { Part } from "../components/part.tsx";
import { isName, listPath, objectPath } from "../data/paths.ts";
import { linkTo, type Route } from "../route.ts";
import { askScheduler } from "../data/scheduler_client.ts";
import { Facts, Summary } from "../components/summary.tsx";
import { UnknownResource } from "../components/unknown_resource.tsx";
import { UsageCharts } from "../usage/charts.tsx";
import { sizeOf } from "../usage_cells.ts";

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
    </section>
  );
}

/** Offers actions only for an object that was read. */
function Heading(
  { name, namespace, object, resource }: Place & { readonly object?: KubeObject | null },
) {
  const { at } = useShell();
  const isPaused = (object?.spec?.unschedulable ?? object?.spec?.suspend) === true;
  const rows = object ? [{ namespace, name, isPaused }] : [];
  return (
    <header class="bar">
      <h1>
        <a href={linkTo("list", [idOf(resource)], { at })}>{resource.kind}</a>{" "}
        {namespace && <small>{namespace}/</small>}
        {name}
      </h1>
      <ActionBar resource={resource} rows={rows} />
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
      {object && (
        <Details {...{ object, resource }}>
          {node && (
            <UsageCharts
              {...{ name, namespace, node }}
              most={object.kind === "Node" ? sizeOf(object) : undefined}
            />
          )}
        </Details>
      )}
      <Part name="The events">
        <Events kind={resource.kind} {...{ namespace, name }} />
      </Part>
      <Yaml resource={resource}>
        <ObjectText {...{ resource, namespace, name, version }} />
      </Yaml>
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
      {object && <Details {...{ object, resource }} />}
      {!object && text && <p class="problem" role="status">{text}</p>}
      <Part name="The events">
        <Events kind={resource.kind} {...{ namespace, name }} />
      </Part>
      {object && (
        <Yaml resource={resource}>
          <pre
            class="log"
            tabIndex={0}
            role="region"
            aria-label={`${resource.kind} ${name} as YAML`}
          >{text}</pre>
        </Yaml>
      )}
    </>
  );
}

interface PartsProps {
  readonly resource: ApiResource;
  readonly children?: ComponentChildren;
}

const WORKLOAD = /^((deployments|statefulsets|daemonsets)\.apps|jobs\.batch)$/;

/** @param children the charts */
function Details({ children, object, resource }: PartsProps & { readonly object: KubeObject }) {
  const id = idOf(resource);
  return (
    <>
      {WORKLOAD.test(id) && (
        <Part name="The problems">
          <OwnProblems {...{ object, resource }} />
        </Part>
      )}
      <Part name="The facts">
        <Facts {...{ id, object }} />
      </Part>
      {(["nodes", "services"].includes(id) || WORKLOAD.test(id)) && (
        <Part name="The pods">
          <OwnPods object={object} />
        </Part>
      )}
      {["configmaps", "secrets"].includes(id) && (
        <Part name="The data">
          <ObjectData object={object} />
        </Part>
      )}
      <Part name="The conditions">
        <Summary object={object} />
      </Part>
      <Part name="The usage">{children}</Part>
      <Part name="The owners and dependents">
        <OwnerGraph {...{ object, resource }} />
      </Part>
    </>
  );
}

/** The text of a Secret contains its values, so it is shown only on request. */
function Yaml({ children, resource }: PartsProps) {
  const [isShown, setShown] = useState(idOf(resource) !== "secrets");
  return (
    <section>
      <h2>YAML</h2>
      {isShown
        ? <Part name="The text">{children}</Part>
        : (
          <button type="button" onClick={() => setShown(true)}>
            Show the text with all values
          </button>
        )}
    </section>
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
