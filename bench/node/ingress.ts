/**
 * Claim: the ingress proxy forwards tens of thousands of requests per second over TLS. Compared
 * with nginx with one worker, with the same backend; the two are measured alternately.
 */
import { join } from "node:path";
import { issueCertificate, makeAuthority } from "../../agents/apiserver/auth/certificates.ts";
import { integer } from "../../store/base/flags/flag_types.ts";
import { freePort } from "../../tests/free_port.ts";
import { requireTool } from "../../tests/system/tools.ts";
import { JSON_FLAG, readFlags } from "../harness/flags.ts";
import { h2load } from "../harness/h2load.ts";
import { cpuSeconds } from "../harness/process_usage.ts";
import { type DataItem, printTable, summarize, writeResult } from "../harness/result.ts";
import { childOf } from "../../tests/child_processes.ts";

export interface IngressBenchOptions {
  /** Of each row and round. */
  readonly requests: number;
  readonly rounds: number;
}

interface Proxy {
  readonly name: string;
  readonly port: number;
  /** Of the process that does the work. */
  readonly pid: number;
}

const HOST = "127.0.0.1";
const LOADS = [
  { name: "HTTP/2, 8 × 16", connections: 8, streams: 16, http1: false },
  { name: "HTTP/1.1, 32 connections", connections: 32, streams: 1, http1: true },
] as const;
const DAY_MILLIS = 86_400_000;

export async function benchIngress(
  { requests, rounds }: IngressBenchOptions,
): Promise<DataItem[]> {
  const directory = await Deno.makeTempDir({ prefix: "balsa-ingress-" });
  const running: Deno.ChildProcess[] = [];
  try {
    const proxies = await startAll(directory, running);
    const items: DataItem[] = [];
    for (const { name, ...load } of LOADS) {
      const measured = proxies.map((proxy) => ({
        proxy,
        rates: [] as number[],
        micros: [] as number[],
      }));
      for (let round = 0; round <= rounds; round++) {
        for (const { micros, proxy, rates } of measured) {
          const before = cpuSeconds(proxy.pid);
          const url = `https://${HOST}:${proxy.port}/`;
          const { requestsPerSecond } = await h2load({ ...load, url, requests });
          // The first round is for compilers and caches.
          if (round === 0) continue;
          rates.push(requestsPerSecond);
          micros.push((cpuSeconds(proxy.pid) - before) * 1e6 / requests);
        }
      }
      for (const { micros, proxy, rates } of measured) {
        const Name = `${proxy.name}, ${name}`;
        items.push({ data: summarize(rates), unit: "requests/s", labels: { Name } });
        const labels = { Name: `${Name}, processor time of a request` };
        items.push({ data: summarize(micros), unit: "µs", labels });
      }
    }
    return items;
  } finally {
    for (const child of running) {
      child.kill("SIGTERM");
      await child.status;
    }
    await Deno.remove(directory, { recursive: true });
  }
}

async function startAll(
  directory: string,
  running: Deno.ChildProcess[],
): Promise<readonly Proxy[]> {
  const files = await writePair(directory);
  const backendPort = freePort();
  const backend = `server { listen ${HOST}:${backendPort}; location / { return 200 "hello"; } }`;
  await startNginx(directory, { name: "backend", running, server: backend });
  const port = freePort();
  const server = `upstream web { server ${HOST}:${backendPort}; keepalive 256; }
    server {
      listen ${HOST}:${port} ssl http2;
      ssl_certificate ${files.certificate};
      ssl_certificate_key ${files.key};
      location / {
        proxy_pass http://web;
        proxy_http_version 1.1;
        proxy_set_header Connection "";
        proxy_set_header Host $host;
        proxy_set_header X-Forwarded-For $remote_addr;
        proxy_set_header X-Forwarded-Proto $scheme;
      }
    }`;
  const pid = await startNginx(directory, { name: "proxy", running, server });
  return [await startOurs(backendPort, files, running), { name: "nginx", port, pid }];
}

async function startOurs(
  backendPort: number,
  files: { readonly certificate: string; readonly key: string },
  running: Deno.ChildProcess[],
): Promise<Proxy> {
  const script = join(import.meta.dirname!, "ingress_proxy.ts");
  const child = new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", "--no-check", script, String(backendPort), files.certificate, files.key],
    stdin: "piped",
    stdout: "piped",
  }).spawn();
  running.push(child);
  const { value = "" } = await child.stdout.pipeThrough(new TextDecoderStream()).getReader().read();
  return { name: "Balsa", port: Number(value), pid: child.pid };
}

/** @returns the process id of its worker, which starts after the port is open */
async function startNginx(
  directory: string,
  { name, running, server }: {
    readonly name: string;
    readonly running: Deno.ChildProcess[];
    readonly server: string;
  },
): Promise<number> {
  const config = join(directory, `${name}.conf`);
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
    .map((kind) => `${kind}_temp_path ${join(directory, `${name}-${kind}`)};`).join(" ");
  await Deno.writeTextFile(
    config,
    `worker_processes 1; daemon off; pid ${join(directory, name)}.pid;
    error_log stderr error; events { worker_connections 4096; }
    http { access_log off; keepalive_requests 1000000000; ${temporary} ${server} }`,
  );
  const child = new Deno.Command(requireTool("nginx"), {
    args: ["-p", directory, "-e", "stderr", "-c", config],
    stdin: "null",
  }).spawn();
  running.push(child);
  return await childOf(child.pid);
}

async function writePair(directory: string) {
  const times = { nowMillis: Date.now(), lifetimeMillis: DAY_MILLIS };
  const authority = await makeAuthority({ commonName: "bench", ...times });
  const subject = { commonName: "bench" };
  const pair = await issueCertificate(authority, {
    subject,
    usage: "server",
    names: [HOST],
    ...times,
  });
  const files = { certificate: join(directory, "tls.crt"), key: join(directory, "tls.key") };
  await Deno.writeTextFile(files.certificate, pair.certificate);
  await Deno.writeTextFile(files.key, pair.key, { mode: 0o600 });
  return files;
}

if (import.meta.main) {
  const { json, ...options } = readFlags("ingress", {
    "requests": [integer(100), "50000", "requests of each row and round"],
    "rounds": [integer(1), "3", "how often each row is measured"],
    "json": JSON_FLAG,
  });
  const items = await benchIngress(options);
  printTable(items.map(({ data, labels, unit }) => [
    labels.Name,
    `${Math.round(data.Perc50)} ${unit}`,
  ]));
  await writeResult(json, items);
}
