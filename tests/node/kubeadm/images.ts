/** The images that kubeadm expects, made of the programs of the tests. */
import { dirname, join } from "node:path";
import { run } from "../../system/runtime/directory.ts";
import { makeTestImages, type TestImage } from "../../system/runtime/image.ts";
import { requireTool, type Tool } from "../../system/tools.ts";

export const REPOSITORY = "localhost/balsa-test";
export const VERSION = "v1.34.3";

const PROGRAMS: Readonly<Record<string, Tool>> = {
  "etcd": "etcd-3.5",
  "kube-apiserver": "kube-apiserver",
  "kube-controller-manager": "kube-controller-manager",
  "kube-scheduler": "kube-scheduler",
  "kube-proxy": "kube-proxy",
};

/** No package of the tests has CoreDNS. This passes the probes of its Deployment. */
const COREDNS = "httpd -p 8080 -h /probes; httpd -f -p 8181 -h /probes";

/** @param directory gets new subdirectories for their files */
export async function makeKubeadmImages(directory: string): Promise<readonly TestImage[]> {
  const [{ layers: [busybox] }] = await makeTestImages(directory);
  await Deno.mkdir(join(busybox, "probes"));
  for (const name of ["health", "ready"]) await Deno.writeTextFile(`${busybox}/probes/${name}`, "");
  const files = await Deno.makeTempDir({ dir: directory });
  await Deno.chmod(files, 0o755);
  const add = async (source: string, path: string) => {
    await Deno.mkdir(dirname(join(files, path)), { recursive: true });
    await Deno.copyFile(source, join(files, path));
  };
  for (const [name, tool] of Object.entries({ ...PROGRAMS, nft: "nft" as const })) {
    await add(requireTool(tool), `usr/local/bin/${name}`);
    const libraries = await run("ldd", [requireTool(tool)]).catch(() => "");
    for (const [path] of libraries.matchAll(/\/\S+/g)) await add(path, path);
  }
  return [
    ...Object.keys(PROGRAMS).map((name) => ({
      name: `${REPOSITORY}/${name}:${name === "etcd" ? "3.5.16" : VERSION}`,
      layers: [files],
      config: { Cmd: [name] },
    })),
    {
      name: `${REPOSITORY}/coredns:v1.12.1`,
      layers: [busybox],
      config: { Entrypoint: ["sh", "-c", COREDNS, "coredns"] },
    },
  ];
}
