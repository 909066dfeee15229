/**
 * Runs a custom scheduling policy in a live scheduler. It is reloaded when its file changes, and
 * ignored if it times out.
 */
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { Cancel, Clock } from "../../machine/clock.ts";
import {
  buildProfile,
  createPolicyElsewhere,
  CUSTOM_POLICY,
  type Plugin,
  type SchedulerConfig,
} from "../../../scheduler/mod.ts";
import { type PolicyQuestion, PolicyThread } from "./policy_thread.ts";

export interface PolicyOptions {
  /** Of the module. */
  readonly path: string;
  readonly clock: Clock;
  readonly log: (message: string, fields: Readonly<Record<string, unknown>>) => void;
  /** Time limit for the result for up to 1,000 nodes. Default 500. */
  readonly deadlineMillis?: number;
}

const POLL_MILLIS = 1000;
/** High enough that other scores only decide between nodes with the same score of the policy. */
const WEIGHT = 1_000_000;

export class FollowedPolicy {
  readonly plugin: Plugin;
  /** Called when the policy has been replaced. */
  onChange: () => void = () => {};
  readonly #options: PolicyOptions;
  #thread: PolicyThread | null = null;
  #text = "";
  /** The last text of the file. */
  #seen = "";
  #lastProblem = "";
  #next: Cancel | undefined;
  #isStopped = false;

  private constructor(options: PolicyOptions) {
    this.#options = options;
    this.plugin = createPolicyElsewhere({
      filter: (pod, nodes) => this.#ask({ kind: "filter", pod, nodes }),
      score: (pod, nodes) => this.#ask({ kind: "score", pod, nodes }),
      onError: ({ message }) => this.#notify(message),
    });
  }

  /** Errors: rejects with the reason why the file is not a policy. */
  static async start(options: PolicyOptions): Promise<FollowedPolicy> {
    const policy = new FollowedPolicy(options);
    policy.#text = await Deno.readTextFile(options.path);
    policy.#thread = await PolicyThread.start(urlOf(options.path));
    policy.#checkLater();
    return policy;
  }

  stop(): void {
    this.#isStopped = true;
    this.#next?.();
    this.#thread?.stop();
    this.#thread = null;
  }

  #ask(question: Omit<PolicyQuestion, "number" | "timeoutMillis">): readonly unknown[] | null {
    if (this.#thread === null) return null;
    const { path, log, deadlineMillis = 500 } = this.#options;
    const response = this.#thread.ask(question, deadlineMillis);
    if (response !== null) {
      if (response.problem !== "") this.#notify(response.problem);
      return response.values;
    }
    this.#thread.stop();
    this.#thread = null;
    log("scheduling policy timed out; ignoring it until its file changes", {
      policy: path,
      waitedMillis: deadlineMillis,
    });
    this.#options.clock.after(0, () => this.onChange());
    return null;
  }

  /** A failing policy fails for every node, so equal problems are logged once. */
  #notify(problem: string): void {
    if (problem === this.#lastProblem) return;
    this.#lastProblem = problem;
    const { path, log } = this.#options;
    log("scheduling policy failed; its result was ignored", { policy: path, error: problem });
  }

  #checkLater(): void {
    if (this.#isStopped) return;
    this.#next = this.#options.clock.after(POLL_MILLIS, () => void this.#check());
  }

  async #check(): Promise<void> {
    const { path, log } = this.#options;
    try {
      const text = await Deno.readTextFile(path);
      // Until two reads are equal, a program might still be writing the file.
      const isComplete = text === this.#seen;
      this.#seen = text;
      if (text !== this.#text && isComplete) {
        this.#text = text;
        const thread = await PolicyThread.start(urlOf(path));
        if (this.#isStopped) return thread.stop();
        this.#thread?.stop();
        this.#thread = thread;
        this.#lastProblem = "";
        log("reloaded the scheduling policy after a change of its file", { policy: path });
        this.onChange();
      }
    } catch (error) {
      // An editor might still be writing; the previous policy is used until there is a valid one.
      const { message } = error as Error;
      if (message !== this.#lastProblem) {
        log("invalid scheduling policy; the previous one is still used", { path, error: message });
      }
      this.#lastProblem = message;
    }
    this.#checkLater();
  }
}

/** Errors: rejects with the reason why a file is not a policy. */
export async function checkPolicy(path: string): Promise<void> {
  (await PolicyThread.start(urlOf(path))).stop();
}

function urlOf(path: string): string {
  return pathToFileURL(resolve(path)).href;
}

/** Adds the policy to each profile, after its own filters and before its own scores. */
export function withPolicy(config: SchedulerConfig, plugin: Plugin): SchedulerConfig {
  return {
    ...config,
    profiles: (config.profiles ?? [{}]).map((profile) => {
      const { filters, scores } = buildProfile(profile);
      return {
        ...profile,
        plugins: [...profile.plugins ?? [], plugin],
        filters: [...filters.map(({ name }) => name), CUSTOM_POLICY],
        scores: [
          ...scores.map(({ plugin, weight }) => ({ name: plugin.name, weight })),
          { name: CUSTOM_POLICY, weight: WEIGHT },
        ],
      };
    }),
  };
}
