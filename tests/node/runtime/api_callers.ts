/** Pods that call the API once at their start, as operators do, and record the results. */

/** The second is in the host's network. */
export const CALLERS = ["plain", "host"] as const;

const ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount";
/** The machine's openssl verifies the certificate, and the path needs a valid token. */
const SCRIPT = `trap exit TERM
call() {
  printf '%s ' $2:$3
  printf 'GET /api HTTP/1.0\\r\\nAuthorization: Bearer %s\\r\\n\\r\\n' $(cat ${ACCOUNT}/token) |
    openssl s_client -quiet -verify_quiet -verify_return_error -CAfile ${ACCOUNT}/ca.crt \\
      -verify_$1 $2 -connect $2:$3 2> /tmp/errors | grep -o '200 OK' || cat /tmp/errors
}
{
  call ip $KUBERNETES_SERVICE_HOST $KUBERNETES_SERVICE_PORT
  call hostname kubernetes.default.svc 443
  call ip $NODE 6443
} > /results/$NAME.new
mv /results/$NAME.new /results/$NAME
sleep 99999 & wait`;

/** @param directory gets a file with the name of each pod, which `expectedResults` describes */
export function apiCallers(image: string, directory: string): readonly object[] {
  const programs = ["usr", "lib", "lib64"];
  return CALLERS.map((name) => ({
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name, namespace: "default" },
    spec: {
      ...name === "host" && { hostNetwork: true, dnsPolicy: "ClusterFirstWithHostNet" },
      containers: [{
        name: "caller",
        image,
        command: ["sh", "-c", SCRIPT],
        env: [
          { name: "NAME", value: name },
          { name: "NODE", valueFrom: { fieldRef: { fieldPath: "status.hostIP" } } },
        ],
        volumeMounts: [
          ...programs.map((name) => ({ name, mountPath: `/${name}`, readOnly: true })),
          { name: "results", mountPath: "/results" },
        ],
      }],
      volumes: [
        ...programs.map((name) => ({ name, hostPath: { path: `/${name}` } })),
        { name: "results", hostPath: { path: directory, type: "DirectoryOrCreate" } },
      ],
    },
  }));
}

/** @param address of the node */
export function expectedResults(caller: typeof CALLERS[number], address: string): string {
  const inVariables = caller === "host" ? "127.0.0.1:6443" : "10.96.0.1:443";
  const places = [inVariables, "kubernetes.default.svc:443", `${address}:6443`];
  return places.map((place) => `${place} 200 OK\n`).join("");
}
