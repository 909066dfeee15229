/** The header's controls: the command palette, the namespace, the filter, and the list of keys. */
import { useEffect, useRef, useState } from "preact/hooks";
import { useKeys, useLiveList, useShell } from "../context.ts";
import { findResource, idOf } from "../data/discovery.ts";
import { linkTo, type Page, type Route } from "../route.ts";

/** Pages that the palette opens by their name. */
const COMMANDS: ReadonlyMap<string, string> = new Map<Page, string>([
  ["overview", "problems and recent changes"],
  ["scheduler", "waiting pods and heat map"],
  ["forks", "copies of the cluster in virtual time"],
  ["advise", "removable nodes, start times, effects of a change"],
  ["create", "objects from a form or file"],
]);
const KEYS: readonly (readonly [keys: string, meaning: string])[] = [
  [":", "open a page, or a resource by its name in kubectl: po kube-system"],
  ["/", "filter: words, !word, label=value"],
  ["j k g G", "move down, up, to the first and last row"],
  ["Enter d y", "open the object"],
  ["Space", "select the object"],
  ["Esc", "back"],
  ["l", "logs of the selected pods, or of a workload"],
  ["s F e", "shell, port forwarding, explain the pod's node"],
  ["w", "estimate when the pod or Job will start"],
  ["s r b", "scale, restart or run now, roll back"],
  ["c u x", "cordon or suspend, uncordon or resume, drain"],
  ["ctrl+d", "delete"],
  ["?", "this help"],
];

/** The resource, the namespace and the filter of the page. */
export function Search({ route }: { readonly route: Route }) {
  const { at, namespace, resources } = useShell();
  const [wanted, setWanted] = useState("");
  const palette = useRef<HTMLInputElement>(null);
  const filter = useRef<HTMLInputElement>(null);
  const change = (query: Record<string, string>) =>
    location.replace(linkTo(route.page, route.parts, { ...route.query, ...query }));
  /** An object has its own namespace: choosing another one opens the list. */
  const choose = (next: string) => {
    if (route.page !== "object") change({ namespace: next });
    else location.hash = linkTo("list", route.parts.slice(0, 1), { namespace: next });
  };
  useKeys({ ":": () => palette.current?.focus(), "/": () => filter.current?.focus() });
  return (
    <div class="search">
      <form
        onSubmit={(event) => {
          event.preventDefault();
          const [name = "", place = namespace] = wanted.trim().split(/\s+/);
          if (name === "") return;
          const found = findResource(resources, name);
          const query = { at, namespace: place === "all" ? "" : place };
          location.hash = COMMANDS.has(name)
            ? linkTo(name as Page, [], query)
            : linkTo("list", [found ? idOf(found) : name], query);
          setWanted("");
          palette.current?.blur();
        }}
      >
        <input
          ref={palette}
          list="resources"
          placeholder=": go to"
          aria-label="Open a page or resource"
          value={wanted}
          onInput={({ currentTarget }) => setWanted(currentTarget.value)}
          onKeyDown={({ key, currentTarget }) => key === "Escape" && currentTarget.blur()}
        />
        <datalist id="resources">
          {[...COMMANDS].map(([name, text]) => <option key={name} value={name}>{text}</option>)}
          {resources.filter(({ verbs }) => verbs.includes("list")).map((one) => (
            <option key={idOf(one)} value={idOf(one)}>{one.kind}</option>
          ))}
        </datalist>
      </form>
      <NamespaceChoice onChoose={choose} />
      {(route.page === "list" || route.page === "logs") && (
        <input
          ref={filter}
          type="search"
          placeholder="/ filter"
          aria-label="Filter"
          value={route.query.filter ?? ""}
          onInput={({ currentTarget }) => change({ filter: currentTarget.value })}
          onKeyDown={leave}
        />
      )}
    </div>
  );
}

function leave(
  { key, currentTarget }: { readonly key: string; readonly currentTarget: HTMLInputElement },
): void {
  if (key === "Enter" || key === "Escape") currentTarget.blur();
}

function NamespaceChoice({ onChoose }: { readonly onChoose: (namespace: string) => void }) {
  const { namespace, resources } = useShell();
  const list = useLiveList(findResource(resources, "namespaces"), "");
  const names = [...list?.view.all() ?? []].map(({ name }) => name).sort();
  // Some users may not list namespaces, but know their own.
  if (names.length === 0 && list?.problem) {
    return (
      <input
        placeholder="namespace"
        aria-label="Namespace"
        value={namespace}
        onChange={({ currentTarget }) => onChoose(currentTarget.value.trim())}
        onKeyDown={leave}
      />
    );
  }
  return (
    <select
      aria-label="Namespace"
      value={namespace}
      onChange={({ currentTarget }) => onChoose(currentTarget.value)}
    >
      <option value="">all namespaces</option>
      {namespace !== "" && !names.includes(namespace) && <option>{namespace}</option>}
      {names.map((name) => <option key={name}>{name}</option>)}
    </select>
  );
}

export function Help({ onClose }: { readonly onClose: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog ref={dialog} onClose={onClose} aria-label="Keys">
      <dl>
        {KEYS.map(([keys, meaning]) => (
          <div key={keys}>
            <dt>
              <kbd>{keys}</kbd>
            </dt>
            <dd>{meaning}</dd>
          </div>
        ))}
      </dl>
      <form method="dialog">
        <button type="submit" class="main">Close</button>
      </form>
    </dialog>
  );
}
