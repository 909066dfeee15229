/** Tests of the behaviour that etcd's advisories protect and that needs a process with TLS. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { freePort } from "../../free_port.ts";
import { run } from "../../system/cluster.ts";
import { requireTool, systemTest } from "../../system/tools.ts";
import { writeCertificates } from "../../system/store/certificates.ts";
import { MemberProcess, withDirectory } from "../../system/store/member_process.ts";

/** Resolves when the server closes a connection whose handshake the client does not finish. */
async function stall(port: number, start: readonly number[]): Promise<void> {
  const connection = await Deno.connect({ hostname: "127.0.0.1", port });
  let isLate = false;
  const timer = setTimeout(() => {
    isLate = true;
    connection.close();
  }, 90_000);
  if (start.length > 0) await connection.write(Uint8Array.from(start));
  while (await connection.read(new Uint8Array(64)).catch(() => null) !== null);
  clearTimeout(timer);
  assert(!isLate, `port ${port} kept the connection`);
  connection.close();
}

systemTest(
  "a store with TLS in a shared directory",
  ["openssl"],
  (test) =>
    withDirectory(async (directory) => {
      const { cert, key } = await writeCertificates(directory);
      const dataDir = join(directory, "data");
      await Deno.mkdir(dataDir);
      await Deno.chmod(dataDir, 0o777);
      const ports = { clientPort: freePort(), peerPort: freePort() };
      const flags = ["", "peer-"].flatMap((
        of,
      ) => [`--${of}cert-file`, cert, `--${of}key-file`, key]);
      const member = new MemberProcess({
        kind: "balsa",
        dataDir,
        scheme: "https",
        flags,
        ...ports,
      });
      try {
        await member.until(
          "its start",
          () => Promise.resolve(member.log.includes("serving clients")),
        );
        await test.step("the store warns of a data directory that other users can write", () => {
          assert.match(member.log, /other users can write to the data directory.*chmod 700/);
        });
        await test.step("the store accepts only AEAD ciphers, and TLS 1.2 or later", async () => {
          const connects = async (...options: string[]) => {
            const target = ["-connect", `127.0.0.1:${ports.clientPort}`];
            const { stdout } = await run(requireTool("openssl"), [
              "s_client",
              ...target,
              ...options,
            ]);
            return /Cipher is (?!\(NONE\))/.test(stdout);
          };
          assert.equal(await connects("-tls1_2", "-cipher", "ALL"), true);
          assert.equal(
            await connects("-tls1_2", "-cipher", "ALL:!AESGCM:!CHACHA20:@SECLEVEL=0"),
            false,
          );
          assert.equal(await connects("-tls1_1", "-cipher", "ALL:@SECLEVEL=0"), false);
        });
        await test.step("the store closes connections whose TLS handshake does not end", async () => {
          const starts = [[], [22, 3, 1, 2, 0, 1]];
          await Promise.all(
            Object.values(ports).flatMap((port) => starts.map((one) => stall(port, one))),
          );
        });
      } finally {
        await member.stop();
      }
    }),
);
