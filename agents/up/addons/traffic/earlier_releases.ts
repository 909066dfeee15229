/**
 * Passes the ports between the traffic service and the agents of 0.4.0 and 1.0.0, which serve them
 * as root. Two users can share a UDP port, but not a TCP port, so only UDP has no gap.
 */
import { dirname } from "node:path";
import type { DnsSocket } from "../../../addons/dns/listen.ts";
import { type DnsServer, DRAIN_MILLIS } from "../../../addons/dns/serve.ts";
import { sendUpdate } from "../../../addons/traffic/messages.ts";
import { sleep, systemClock } from "../../../machine/clock.ts";
import { mustRun } from "../../../machine/program.ts";
import { formatCommand, TRAFFIC_VARIABLE } from "../../../machine/service_manager.ts";
import { startCommand } from "../../../machine/start_command.ts";
import { stopTransient, unitState } from "../../transient_unit.ts";
import { POD_DNS_SOCKET, redirectDnsAddress } from "../dns_address.ts";
import { connectUnit, drainUnits, listUnits, stopUnits } from "./units.ts";

/** The DNS server that those agents start before they stop. */
const STANDBY = "balsa-dns-standby";
const DROP_IN = "/run/systemd/system/balsa-agent.service.d/traffic.conf";

export async function replaceStandby(
  server: DnsServer,
  sockets: readonly DnsSocket[],
): Promise<void> {
  if (await unitState(STANDBY) === "inactive") return;
  await server.listen(sockets.map(withoutSharedTcp));
  await sleep(systemClock, DRAIN_MILLIS);
  await stopTransient(STANDBY);
}

/**
 * Makes systemd call `releaseTraffic` around the start of such an agent. A failed upgrade is undone
 * by the earlier release, which does not know the service.
 */
export async function prepareDowngrade(): Promise<void> {
  if (!Deno.env.get(TRAFFIC_VARIABLE)) return;
  const unless = ["/bin/sh", "-c", `[ -n "$${TRAFFIC_VARIABLE}" ] || exec "$@"`, "sh"];
  const hook = (stage: string) =>
    formatCommand([...unless, ...startCommand(["release-traffic", stage]).command]);
  const text = `[Service]\nExecStartPre=-${hook("before")}\nExecStartPost=-${hook("after")}\n`;
  if (await Deno.readTextFile(DROP_IN).catch(() => "") === text) return;
  await Deno.mkdir(dirname(DROP_IN), { recursive: true });
  await Deno.writeTextFile(DROP_IN, text);
  await mustRun(["systemctl", "daemon-reload"]);
}

/** @param isStarted false = the earlier agent is about to start, and needs the TCP ports */
export async function releaseTraffic(isStarted: boolean): Promise<void> {
  const units = await listUnits();
  for (const unit of units) {
    using connection = await connectUnit(unit).catch(() => null);
    if (connection === null) continue;
    const { sockets } = await sendUpdate(connection, { ingress: null });
    const open = sockets.filter(({ problem }) => problem === undefined).map(withoutSharedTcp);
    // A running server keeps its domain.
    if (open.length > 0) {
      await sendUpdate(connection, { dns: { clusterDomain: "", sockets: open } });
    }
    if (isStarted && open.length > 1) await redirectDnsAddress(open[1].address);
  }
  // The agent's start ends only with this command.
  if (isStarted) await drainUnits(units).then(removeDropIn);
}

/** Does nothing on a machine without the service, or without systemd. */
export async function removeTraffic(): Promise<void> {
  await Promise.all([stopUnits(), stopTransient(STANDBY)]);
  await removeDropIn();
}

async function removeDropIn(): Promise<void> {
  if (!await Deno.remove(DROP_IN).then(() => true, () => false)) return;
  // Only if it contains no other files.
  await Deno.remove(dirname(DROP_IN)).catch(() => {});
  await mustRun(["systemctl", "daemon-reload"]);
}

function withoutSharedTcp(socket: DnsSocket): DnsSocket {
  return socket.address === POD_DNS_SOCKET.address ? socket : { ...socket, isUdpOnly: true };
}
