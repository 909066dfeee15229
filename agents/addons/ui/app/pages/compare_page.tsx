/** Two scheduler configurations on the same state: their results, and the pods that they place differently. */
import { useEffect, useState } from "preact/hooks";
import type { Comparison, Side } from "../../scheduling/questions.ts";
import { useShell } from "../context.ts";
import { describeProblem } from "../data/live_list.ts";
import { linkTo } from "../route.ts";
import { askScheduler } from "../data/scheduler_client.ts";

const MAX_MOVED = 500;
const NAMES = ["A", "B"] as const;
/** Fills one node after the other. */
const EXAMPLE = `apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles:
- plugins:
    score:
      disabled: [{name: PodTopologySpread}, {name: NodeResourcesBalancedAllocation}]
  pluginConfig:
  - name: NodeResourcesFit
    args:
      scoringStrategy:
        type: MostAllocated
        resources: [{name: cpu, weight: 1}, {name: memory, weight: 1}]
`;

export function ComparePage() {
  const { at, session } = useShell();
  const [texts, setTexts] = useState<readonly string[]>(["", EXAMPLE]);
  const [found, setFound] = useState<Comparison | null>(null);
  const [problem, setProblem] = useState<string | null>(null);
  const [isRunning, setRunning] = useState(false);
  useEffect(() => {
    askScheduler(session, "configuration", {})
      .then((running) => setTexts(([, second]) => [running, second]), () => {});
  }, []);
  const compare = async () => {
    setRunning(true);
    setProblem(null);
    try {
      setFound(await askScheduler(session, "compare", { configurations: texts, at }));
    } catch (error) {
      setFound(null);
      setProblem(describeProblem(error));
    }
    setRunning(false);
  };
  return (
    <section class="compare">
      <h1>Compare scheduler configurations</h1>
      <p>
        Places all pods again, in the order of their creation; static pods and those of DaemonSets
        stay, and don't make a node count as used. Changes nothing in the cluster. An empty text
        stands for the defaults.
      </p>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          void compare();
        }}
      >
        <div class="sides">
          {NAMES.map((name, side) => (
            <label key={name}>
              Configuration {name}
              {side === 0 ? " (the cluster's)" : ""}
              <textarea
                spellcheck={false}
                value={texts[side]}
                onInput={({ currentTarget: { value } }) =>
                  setTexts(texts.map((text, at) => at === side ? value : text))}
              />
            </label>
          ))}
        </div>
        <div class="buttons">
          <button type="submit" class="main" disabled={isRunning}>
            {isRunning ? "Placing the pods…" : "Compare"}
          </button>
        </div>
      </form>
      {problem && <p class="problem" role="alert">{problem}</p>}
      {found && <Result {...found} />}
    </section>
  );
}

const percent = (share: number) => `${Math.round(share * 100)} %`;

const MEASURES: readonly (readonly [name: string, text: (side: Side) => string | number])[] = [
  ["Nodes in use", ({ usedNodes }) => usedNodes],
  ["Pods without a node", ({ pending }) => pending],
  ["CPU requests of the fullest node", ({ fullest }) => percent(fullest.cpu)],
  ["Memory requests of the fullest node", ({ fullest }) => percent(fullest.memory)],
];

function Result({ moved, sides }: Comparison) {
  return (
    <>
      <table class="numbers">
        <thead>
          <tr>
            <th>Result</th>
            {NAMES.map((name) => <th key={name}>{name}</th>)}
          </tr>
        </thead>
        <tbody>
          {MEASURES.map(([name, text]) => (
            <tr key={name}>
              <td>{name}</td>
              {sides.map((side, at) => <td key={at}>{text(side)}</td>)}
            </tr>
          ))}
        </tbody>
      </table>
      <h2>
        Pods that A and B place differently <b>{moved.length}</b>
      </h2>
      <table>
        <thead>
          <tr>{["Pod", "Current node", ...NAMES].map((name) => <th key={name}>{name}</th>)}</tr>
        </thead>
        <tbody>
          {moved.slice(0, MAX_MOVED).map(({ current, nodes, pod }) => (
            <tr key={pod}>
              <td>
                <a href={linkTo("object", ["pods", ...pod.split("/")])}>{pod}</a>
              </td>
              <td>{current || "no node"}</td>
              {nodes.map((node, at) => (
                <td key={at}>{node === current ? <small>stays</small> : node || "no node"}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </>
  );
}
