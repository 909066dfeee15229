/**
 * A registry with TLS and a password that serves the images of an OCI layout: the first one
 * under every name that no other has.
 * Arguments: the layout, a directory with `tls.crt` and `tls.key`, USER:PASSWORD, and ports.
 */
interface Manifest {
  readonly digest: string;
  readonly mediaType: string;
  readonly annotations: Readonly<Record<string, string>>;
}

const [layout, keys, login, ...ports] = Deno.args;
const [cert, key] = ["crt", "key"].map((name) => Deno.readTextFileSync(`${keys}/tls.${name}`));
const manifests: Manifest[] = JSON.parse(Deno.readTextFileSync(`${layout}/index.json`)).manifests;

function respond({ headers, url }: Request): Response {
  if (headers.get("authorization") !== `Basic ${btoa(login)}`) {
    return new Response(null, { status: 401, headers: { "www-authenticate": 'Basic realm="r"' } });
  }
  const repository = /\/v2(\/.*)\/(blobs|manifests)\//.exec(url)?.[1];
  const manifest =
    manifests.find(({ annotations }) =>
      annotations["io.containerd.image.name"].includes(`${repository}:`)
    ) ?? manifests[0];
  const digest = /\/blobs\/(sha256:\w+)/.exec(url)?.[1] ?? manifest.digest;
  return new Response(Deno.readFileSync(`${layout}/blobs/${digest.replace(":", "/")}`), {
    headers: { "content-type": manifest.mediaType, "docker-content-digest": digest },
  });
}

for (const port of ports) {
  Deno.serve({ hostname: "127.0.0.1", port: Number(port), cert, key, onListen() {} }, respond);
}
