/** Tests the permissions of the files that a cluster writes, under a umask that removes none. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { freePort } from "../../free_port.ts";
import { HOLLOW, makeDataDir, startCluster } from "../../system/cluster.ts";
import { systemTest } from "../../system/tools.ts";

const WITHOUT_UMASK = ["sh", "-c", 'umask 0; exec "$@"', "sh"];

/** Paths below a directory that other users can write, or from which they can read a key. */
function exposed(directory: string): string[] {
  return Array.from(Deno.readDirSync(directory)).flatMap(({ name, isDirectory, isFile }) => {
    const path = join(directory, name);
    if (!isDirectory && !isFile) return [];
    const mode = Deno.statSync(path).mode!;
    if ((mode & 0o022) !== 0) return [path];
    if (isDirectory) return (mode & 0o011) === 0 ? [] : exposed(path);
    const isReadable = (mode & 0o044) !== 0;
    return isReadable && /PRIVATE KEY|key-data/.test(Deno.readTextFileSync(path)) ? [path] : [];
  });
}

systemTest("other users can't write a cluster's files or read its keys", [], async () => {
  const home = await makeDataDir();
  // As a directory that the user has created, it does not protect its files.
  const dataDir = join(home, "data");
  await Deno.mkdir(dataDir);
  await Deno.chmod(dataDir, 0o755);
  const kubeconfig = join(home, ".kube/config");
  const flags = [...HOLLOW, "--hollow-nodes", "1", "--write-kubeconfig", kubeconfig];
  const cluster = await startCluster({ dataDir, port: freePort(), flags, inside: WITHOUT_UMASK });
  assert.equal(await cluster.stop(), 0);
  assert.deepEqual(exposed(home), []);
  assert.equal((await Deno.stat(kubeconfig)).mode! & 0o777, 0o600);
  await Deno.remove(home, { recursive: true });
});
