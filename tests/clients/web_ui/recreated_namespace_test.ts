/** Tests of a user whose namespace is deleted and created again, in Chromium and with kubectl. */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { press, shows, visit } from "../../system/browser.ts";
import type { Kubectl } from "../../system/cluster.ts";
import { requireTool } from "../../system/tools.ts";
import { startRelay } from "../../system/web_ui_helpers.ts";
import { TIMEOUT, untilPasses } from "../../until.ts";
import { objectOf, type Operator, operatorTest, pageText } from "./operator.ts";

/** Creates a namespace with a Secret, for the account `default/ann`. @returns a revision with it */
async function createTeam(kubectl: Kubectl, namespace: string, password: string): Promise<string> {
  await kubectl.ok(`create namespace ${namespace}`);
  await kubectl.ok(
    `-n ${namespace} create rolebinding ann --clusterrole edit --serviceaccount default:ann`,
  );
  await kubectl.ok(`-n ${namespace} create secret generic db --from-literal password=${password}`);
  return (await objectOf(kubectl, `-n ${namespace} secret/db`)).metadata.resourceVersion;
}

async function informerContinues({ cluster, kubectl, page }: Operator): Promise<void> {
  await kubectl.ok("create serviceaccount ann");
  await createTeam(kubectl, "shop", "former");
  using relay = await startRelay(() => connect(Number(new URL(page.url()).port), "127.0.0.1"));
  // `kubectl wait` follows the object with a reflector of client-go.
  await using waiting = new Deno.Command(requireTool("kubectl-1.36"), {
    args: [
      `--kubeconfig=${cluster.kubeconfig}`,
      `--server=https://127.0.0.1:${relay.port}`,
      `--cache-dir=${cluster.dataDir}/wait-cache`,
      "--as=system:serviceaccount:default:ann",
      "--namespace=shop",
      "-v=6",
      "wait",
      "secret/db",
      `--for=jsonpath={.data.password}=${btoa("second")}`,
      ...TIMEOUT.split(" "),
    ],
    stdout: "null",
    stderr: "piped",
  }).spawn();
  let log = "";
  const logged = waiting.stderr.pipeThrough(new TextDecoderStream())
    .pipeTo(new WritableStream({ write: (text) => void (log += text) }));
  await untilPasses(() => assert.match(log, /Caches populated/));
  // A reflector resumes a watch that has delivered an event; otherwise it might list again.
  await kubectl.ok("-n shop label secret db seen=yes");
  waiting.kill("SIGSTOP");
  try {
    for (const socket of relay.sockets) socket.destroy();
    await kubectl.ok("delete namespace shop");
    await createTeam(kubectl, "shop", "second");
  } finally {
    waiting.kill("SIGCONT");
  }
  await logged;
  assert.equal((await waiting.status).code, 0, log);
}

async function formerSecretIsHidden({ kubectl, page }: Operator): Promise<void> {
  const former = await createTeam(kubectl, "team", "former");
  await kubectl.ok("delete namespace team");
  const own = await createTeam(kubectl, "team", "second");
  await kubectl.ok("-n team delete secret db");
  const openAt = (at: string) => visit(page, `#/object/secrets/team/db?namespace=team&at=${at}`);
  await openAt(former);
  await press(page, "Reveal");
  await shows(page, /Hide\s+former/);

  await visit(page, "#/overview");
  await press(page, "Sign out");
  await page.locator("input[type=password]").fill(await kubectl.ok("create token ann"));
  await press(page, "Sign in");
  await shows(page, "default/ann");
  await openAt(former);
  await shows(page, "a permission in the namespace team does not extend to the time before");
  assert.doesNotMatch(await pageText(page), /Reveal/);
  await openAt(own);
  await press(page, "Reveal");
  await shows(page, /Hide\s+second/);
}

operatorTest("the user of a recreated namespace reads its objects, and not the earlier ones", {
  "an informer that was disconnected meanwhile continues": informerContinues,
  "the history shows an earlier Secret only to an administrator": formerSecretIsHidden,
});
