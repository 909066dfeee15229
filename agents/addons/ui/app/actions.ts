/** Changes that the UI offers for objects, each as the requests that kubectl sends. */
import type { ApiResource } from "./data/discovery.ts";
import { drain } from "./drain.ts";
import { listPath, MANAGER, objectPath, type Target } from "./data/paths.ts";
import { rollBack } from "./roll_back.ts";
import type { Session } from "./data/session.ts";

export interface Action {
  readonly label: string;
  readonly key: string;
  readonly verb: string;
  readonly subresource?: string;
  readonly applies: (resource: ApiResource) => boolean;
  /** The resource for which `verb` is needed; absent = that of the target. */
  readonly needs?: Pick<ApiResource, "group" | "plural">;
  /** True = cordons or suspends, false = the reverse. Offered only for objects in the other state. */
  readonly pauses?: boolean;
  /** Text of the question before the action; {} names the objects. */
  readonly confirm?: string;
  /** Text of a question for a value. */
  readonly question?: string;
  /** True = the question lists the pods of the nodes; the value is the accepted losses. */
  readonly isDrain?: boolean;
  /** @param report receives the progress of an action that takes longer */
  readonly run: (
    session: Session,
    target: Target,
    value: string,
    report: (text: string) => void,
  ) => Promise<void>;
}

const MERGE = "application/merge-patch+json";
const WORKLOADS: readonly string[] = ["deployments", "statefulsets", "daemonsets"];
const isNode = ({ group, plural }: ApiResource) => group === "" && plural === "nodes";
const isCronJob = ({ group, plural }: ApiResource) => group === "batch" && plural === "cronjobs";

export const ACTIONS: readonly Action[] = [
  {
    label: "Scale",
    key: "s",
    verb: "patch",
    subresource: "scale",
    applies: ({ subresources }) => subresources.includes("scale"),
    question: "Number of replicas",
    run: async (session, target, value) => {
      const replicas = Number(value);
      if (!/^\d+$/.test(value.trim())) throw new Error(`"${value}" is not a number of replicas`);
      await patch(session, target, { spec: { replicas } }, "/scale");
    },
  },
  {
    label: "Restart",
    key: "r",
    verb: "patch",
    applies: ({ group, plural }) => group === "apps" && WORKLOADS.includes(plural),
    confirm: "Replace all pods of {} one after the other?",
    run: (session, target) => {
      const annotations = { "kubectl.kubernetes.io/restartedAt": new Date().toISOString() };
      return patch(session, target, { spec: { template: { metadata: { annotations } } } });
    },
  },
  {
    label: "Roll back",
    key: "b",
    verb: "patch",
    applies: ({ group, plural }) => group === "apps" && WORKLOADS.includes(plural),
    confirm: "Return {} to the previous revision?",
    run: rollBack,
  },
  {
    label: "Run now",
    key: "r",
    verb: "create",
    needs: { group: "batch", plural: "jobs" },
    applies: isCronJob,
    confirm: "Start a Job of {} now?",
    run: createJob,
  },
  {
    label: "Suspend",
    key: "c",
    pauses: true,
    verb: "patch",
    applies: isCronJob,
    run: (session, target) => patch(session, target, { spec: { suspend: true } }),
  },
  {
    label: "Resume",
    key: "u",
    pauses: false,
    verb: "patch",
    applies: isCronJob,
    run: (session, target) => patch(session, target, { spec: { suspend: false } }),
  },
  {
    label: "Cordon",
    key: "c",
    pauses: true,
    verb: "patch",
    applies: isNode,
    run: (session, target) => patch(session, target, { spec: { unschedulable: true } }),
  },
  {
    label: "Uncordon",
    key: "u",
    pauses: false,
    verb: "patch",
    applies: isNode,
    run: (session, target) => patch(session, target, { spec: { unschedulable: null } }),
  },
  {
    label: "Drain",
    key: "x",
    verb: "patch",
    applies: isNode,
    isDrain: true,
    run: async (session, target, accepted, report) => {
      await patch(session, target, { spec: { unschedulable: true } });
      await drain(session, target.name, accepted.split(" "), report);
    },
  },
  {
    label: "Delete",
    key: "ctrl+d",
    verb: "delete",
    applies: ({ verbs }) => verbs.includes("delete"),
    confirm: "Delete {}?",
    run: async (session, { resource, namespace, name }) => {
      const body = { kind: "DeleteOptions", apiVersion: "v1", propagationPolicy: "Background" };
      await session.request(objectPath(resource, namespace, name), { method: "DELETE", body });
    },
  },
];

/** A Job's name has at most 63 characters, with `-manual-` and five random ones. */
const MAX_PREFIX = 50;

/** Like `kubectl create job --from=cronjob/NAME`. */
async function createJob(session: Session, { resource, namespace, name }: Target): Promise<void> {
  const { apiVersion, kind, metadata: { uid }, spec: { jobTemplate } } = await session
    .json(objectPath(resource, namespace, name));
  const { annotations, labels } = jobTemplate.metadata ?? {};
  const metadata = {
    generateName: `${name.slice(0, MAX_PREFIX)}-manual-`,
    labels,
    annotations: { "cronjob.kubernetes.io/instantiate": "manual", ...annotations },
    ownerReferences: [{ apiVersion, kind, name, uid, controller: true }],
  };
  const body = { apiVersion, kind: "Job", metadata, spec: jobTemplate.spec };
  const path = listPath({ ...resource, plural: "jobs" }, namespace);
  await session.request(`${path}?${MANAGER}`, { method: "POST", body });
}

async function patch(
  session: Session,
  { resource, namespace, name }: Target,
  body: object,
  subresource = "",
): Promise<void> {
  const path = `${objectPath(resource, namespace, name)}${subresource}?${MANAGER}`;
  await session.request(path, { method: "PATCH", body, contentType: MERGE });
}

/** For the remedy of a problem, beside which "Delete" would mean the workload. */
export const DELETE_POD: Action = {
  ...ACTIONS.find(({ verb }) => verb === "delete")!,
  label: "Delete pod",
};

export const RESUME_ROLLOUT: Action = {
  ...{ label: "Resume", key: "", verb: "patch", applies: () => true },
  confirm: "Resume {}? Its pods are replaced if its template has changed.",
  run: (session, target) => patch(session, target, { spec: { paused: null } }),
};
