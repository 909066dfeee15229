/** Checks `balsa up` without flags in the guest. This machine is its neighbour on the LAN. */
import assert from "node:assert/strict";
import { apiCallers, CALLERS, expectedResults } from "../../node/runtime/api_callers.ts";
import { run } from "../../system/cluster.ts";
import { requireTool } from "../../system/tools.ts";
import { PULLED_IMAGE } from "./images.ts";
import { API_PORT } from "./install.ts";
import type { Guest } from "./machine.ts";
import { USE_CACHE } from "./payload.ts";

const HOME = "/srv/plain";
/** After an upgrade there are two releases. */
const PREPARE = `${USE_CACHE}
balsa=$(ls /opt/balsa-*/bin/balsa | tail -n 1)
mkdir -p ${HOME}/.balsa/manifests; cd ${HOME}`;

/** Follows `balsa teardown`, which leaves the release, the packages and the runtime's images. */
export async function checkPlainUp(guest: Guest): Promise<void> {
  const pods = apiCallers(PULLED_IMAGE, `${HOME}/results`);
  // CRI-O looks for the CNI plugins in /opt, where only `balsa setup` links them.
  await guest.shell(
    `${PREPARE}
cat > .balsa/manifests/callers.yaml
mkdir -p /opt/cni/bin; ln -sf /usr/lib/cni/* /opt/cni/bin
systemd-run --unit plain-up --same-dir --setenv DENO_DIR $balsa up`,
    pods.map((pod) => JSON.stringify(pod)).join("\n---\n"),
  );
  for (const name of CALLERS) {
    const text = await guest.eventually(() => guest.shell(`cat ${HOME}/results/${name}`));
    assert.equal(text, expectedResults(name, guest.address));
  }
  // The emulated machine can exceed the timeouts of the check.
  await guest.eventually(async () => {
    const printed = await guest.shell(`${PREPARE}\n$balsa check || true`);
    assert.equal(printed.match(/^ok +pod (DNS|API|Service|to pod) /gm)?.length, 4, printed);
  });
  // Earlier steps have reached the API through this port.
  const url = `https://127.0.0.1:${guest.port(API_PORT)}/livez`;
  const args = ["-sk", "--noproxy", "*", "-m", "10", "-w", "%{http_code}", url];
  assert.equal((await run(requireTool("curl"), args)).stdout, "000");
  await guest.shell("nft flush ruleset");
  assert.equal((await run(requireTool("curl"), args)).stdout, "000");
  // The teardown has kept a configuration file that the user wrote for the agent.
  await guest.shell(`${PREPARE}\nsystemctl stop plain-up\n$balsa cleanup --data-dir .balsa`);
}
