/** Tests of HTTPS probes against an OpenSSL server that has only one cipher suite of TLS 1.2. */
import assert from "node:assert/strict";
import { httpGet } from "../../../agents/kubelet/probes/http_get.ts";
import { requireTool, systemTest } from "../../system/tools.ts";

const PODS = { container: { name: "c" }, podIP: "127.0.0.1" };

/** @returns the server's port, and how to stop it */
async function serveTls(directory: string, key: readonly string[], cipher: string) {
  const [keyFile, certFile] = ["key", "crt"].map((end) => `${directory}/${cipher}.${end}`);
  const request = ["req", "-x509", "-nodes", "-days", "2", "-subj", "/CN=x", ...key];
  const made = await new Deno.Command(requireTool("openssl"), {
    args: [...request, "-keyout", keyFile, "-out", certFile],
  }).output();
  assert(made.success, new TextDecoder().decode(made.stderr));
  const files = ["-key", keyFile, "-cert", certFile, "-cipher", `${cipher}:@SECLEVEL=0`];
  const child = new Deno.Command(requireTool("openssl"), {
    args: ["s_server", "-accept", "127.0.0.1:0", "-tls1_2", "-www", ...files],
    stdin: "null",
    stdout: "piped",
    stderr: "null",
  }).spawn();
  const reader = child.stdout.pipeThrough(new TextDecoderStream()).getReader();
  let output = "";
  while (!/ACCEPT \S+:\d+\n/.test(output)) output += (await reader.read()).value ?? "";
  const stop = async () => {
    child.kill("SIGKILL");
    await Promise.all([reader.cancel(), child.status]);
  };
  return { port: Number(/ACCEPT \S+:(\d+)/.exec(output)?.[1]), stop };
}

systemTest("HTTPS probes pass with GCM and ChaCha20, and name CBC as the cause of a failure", [
  "openssl",
], async () => {
  const directory = await Deno.makeTempDir();
  const rsa = ["-newkey", "rsa:2048"];
  const curve = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1"];
  const rows: readonly (readonly [string, readonly string[]])[] = [
    ["ECDHE-RSA-AES128-GCM-SHA256", rsa],
    ["ECDHE-ECDSA-CHACHA20-POLY1305", curve],
    ["ECDHE-RSA-AES256-SHA", rsa],
    ["ECDHE-ECDSA-AES128-SHA", curve],
  ];
  for (const [cipher, key] of rows) {
    const { port, stop } = await serveTls(directory, key, cipher);
    const probe = httpGet(
      { port, path: "/", scheme: "HTTPS" },
      { ...PODS, timeout: AbortSignal.timeout(10_000), userAgent: "x" },
    );
    if (cipher.endsWith("-SHA")) await assert.rejects(probe, /only CBC cipher suites.*tcpSocket/);
    else {
      const response = await probe;
      assert.equal(response.status, 200, cipher);
      assert.match(response.body, new RegExp(cipher));
    }
    await stop();
  }
  await Deno.remove(directory, { recursive: true });
});
