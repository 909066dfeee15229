/** Creates objects from a file or from a form, with server-side apply as `kubectl apply` does. */
import { useState } from "preact/hooks";
import type { Manifest } from "../../scheduling/questions.ts";
import { type Shell, useShell } from "../context.ts";
import { type ApiResource, idOf } from "../data/discovery.ts";
import { FileChoice } from "../components/file_choice.tsx";
import { describeProblem } from "../data/live_list.ts";
import { MANAGER, objectPath } from "../data/paths.ts";
import { linkTo } from "../route.ts";
import { askScheduler } from "../data/scheduler_client.ts";
import { YamlEditor } from "../components/yaml_editor.tsx";

const CREATED = 201;

interface Result {
  readonly name: string;
  readonly link: string | null;
  /** The result; without a link, the problem. */
  readonly outcome: string;
}

export function CreatePage() {
  const { namespace, resources, session } = useShell();
  const [text, setText] = useState("");
  const [results, setResults] = useState<readonly Result[]>([]);
  const [problem, setProblem] = useState<string | null>(null);
  const applyAll = async () => {
    setResults([]);
    try {
      const manifests = await askScheduler(session, "manifests", { text });
      setProblem(manifests.length === 0 ? "The text contains no object." : null);
      for (const manifest of manifests) {
        const result = await apply({ manifest, namespace, resources, session });
        setResults((earlier) => [...earlier, result]);
      }
    } catch (error) {
      setProblem(describeProblem(error));
    }
  };
  const kind = /^kind: *["']?(\w+)/m.exec(text)?.[1];
  return (
    <section>
      <header class="bar">
        <h1>Create objects</h1>
        <FileChoice setText={setText} />
      </header>
      <DeploymentForm setText={setText} />
      <form
        onSubmit={(event) => {
          event.preventDefault();
          void applyAll();
        }}
      >
        <YamlEditor
          label="Objects as YAML or JSON"
          resource={resources.find((one) => one.kind === kind)}
          text={text}
          setText={setText}
        />
        <div class="buttons">
          <button type="submit" class="main" disabled={text.trim() === ""}>Apply</button>
        </div>
      </form>
      {problem && <p class="problem" role="alert">{problem}</p>}
      <ul>
        {results.map(({ link, name, outcome }) => (
          <li key={name}>
            {link === null
              ? <span class="problem">{name}: {outcome}</span>
              : <a href={link}>{name} {outcome}</a>}
          </li>
        ))}
      </ul>
    </section>
  );
}

interface Application extends Pick<Shell, "namespace" | "resources" | "session"> {
  readonly manifest: Manifest;
}

async function apply(
  { manifest, namespace, resources, session }: Application,
): Promise<Result> {
  const name = `${manifest.kind} ${manifest.name}`;
  try {
    const resource = resourceOf(resources, manifest);
    const place = resource.isNamespaced ? manifest.namespace || namespace || "default" : "";
    const { status } = await session.request(
      `${objectPath(resource, place, manifest.name)}?${MANAGER}`,
      { method: "PATCH", body: manifest.json, contentType: "application/apply-patch+yaml" },
    );
    const link = linkTo("object", [idOf(resource), place, manifest.name]);
    return {
      name,
      link,
      outcome: status === CREATED ? "created" : "already existed and was updated",
    };
  } catch (error) {
    return { name, link: null, outcome: describeProblem(error) };
  }
}

function resourceOf(
  resources: readonly ApiResource[],
  { apiVersion, kind }: Manifest,
): ApiResource {
  const group = apiVersion.includes("/") ? apiVersion.split("/")[0] : "";
  const found = resources.find((one) => one.group === group && one.kind === kind);
  if (found === undefined) throw new Error(`this server has no ${kind} of ${apiVersion}`);
  return { ...found, version: apiVersion.split("/").at(-1)! };
}

/** The fields that every application needs; the text has room for the rest. */
function DeploymentForm({ setText }: { readonly setText: (text: string) => void }) {
  const [fields, setFields] = useState({ name: "", image: "", replicas: "1", port: "" });
  const inputs = [
    ["name", "Name"],
    ["image", "Image"],
    ["replicas", "Replicas"],
    ["port", "Port of a Service"],
  ] as const;
  return (
    <form
      class="bar"
      onSubmit={(event) => {
        event.preventDefault();
        setText(deploymentText(fields));
      }}
    >
      {inputs.map(([name, label]) => (
        <label key={name}>
          {label}{" "}
          <input
            required={name !== "port"}
            value={fields[name]}
            onInput={({ currentTarget: { value } }) => setFields({ ...fields, [name]: value })}
          />
        </label>
      ))}
      <button type="submit">Write Deployment</button>
    </form>
  );
}

interface DeploymentFields {
  readonly name: string;
  readonly image: string;
  readonly replicas: string;
  /** Empty = no Service. */
  readonly port: string;
}

/** PURE. The user's text is quoted as JSON, which YAML contains. */
export function deploymentText({ image, name, port, replicas }: DeploymentFields): string {
  const own = JSON.stringify(name);
  const ports = port === "" ? "" : `\n        ports: [{containerPort: ${Number(port)}}]`;
  const service = port === "" ? "" : `---
apiVersion: v1
kind: Service
metadata:
  name: ${own}
spec:
  selector: {app: ${own}}
  ports:
  - port: ${Number(port)}
`;
  return `apiVersion: apps/v1
kind: Deployment
metadata:
  name: ${own}
spec:
  replicas: ${Number(replicas)}
  selector:
    matchLabels: {app: ${own}}
  template:
    metadata:
      labels: {app: ${own}}
    spec:
      containers:
      - name: main
        image: ${JSON.stringify(image)}${ports}
${service}`;
}
