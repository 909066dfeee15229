/** The actions that are running, and the results that the user has not dismissed. */
import { useLayoutEffect, useReducer } from "preact/hooks";
import type { Activity } from "../activities.ts";
import { Button } from "./button.tsx";
import { useShell } from "../context.ts";

const TONES: Readonly<Record<Activity["state"], string | undefined>> = {
  Running: undefined,
  Blocked: "waiting",
  Stopped: "bad",
  Failed: "bad",
  Warning: "waiting",
  Done: "good",
};

export function ActivityList() {
  const { activities } = useShell();
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  useLayoutEffect(() => void (activities.onChange = () => redraw(0)), []);
  const ended = activities.all.filter(({ run }) => !run).map(({ title }) => title);
  const stop = (title: string) =>
    activities.show(title, { state: "Stopped", text: "You have stopped it before its end." });
  return (
    <aside class="activities" aria-label="Results of actions" aria-live="polite">
      {activities.all.length > 0 && (
        <ul tabIndex={0}>
          {activities.all.map(({ run, state, text, title }) => (
            <li key={title}>
              <b class={TONES[state]}>{state}</b>
              <span>{title}: {text}</span>
              {run && <Button onPress={() => stop(title)}>Stop</Button>}
            </li>
          ))}
        </ul>
      )}
      {ended.length > 0 && <Button onPress={() => activities.dismiss(ended)}>Dismiss</Button>}
    </aside>
  );
}
