/**
 * Compatibility test: command lines of the first release, with each flag and a value that it
 * accepted.
 */
import assert from "node:assert/strict";
import { COMMANDS } from "../../agents/commands/list.ts";
import { type FlagSections, parseFlags } from "../../store/base/flags/flag_table.ts";
import { SERVER_SECTIONS } from "../../store/server_flags.ts";
import { benchCommand } from "../system/bench_results.ts";

const API_SERVER = `
--bind 127.0.0.1 --port 6443 --kubeconfig k --token-auth-file t.csv
--datastore-endpoint http://127.0.0.1:2379,https://db:2379
--enable-admission-plugins AlwaysPullImages,EventRateLimit --disable-admission-plugins Priority
--audit-policy-file p.yaml --audit-log-path - --audit-log-maxsize 100 --audit-log-maxage 7
--audit-log-maxbackup 3 --admission-control-config-file a.yaml --encryption-provider-config e.yaml
--service-account-key-file a.pem --service-account-key-file b.pem
--service-account-issuer https://issuer.example --anonymous-auth health
--oidc-issuer-url https://id.example --oidc-client-id balsa --oidc-username-claim email
--oidc-username-prefix - --oidc-groups-claim groups --oidc-groups-prefix oidc:
--oidc-ca-file ca.crt --oidc-required-claim hd=example.com --oidc-signing-algs RS256,ES256
--max-requests-inflight 400 --max-mutating-requests-inflight 200
--authentication-token-webhook-config-file w --authentication-token-webhook-cache-ttl 2m
--authentication-token-webhook-version v1 --authorization-mode Node,RBAC,Webhook
--authorization-config z.yaml --authorization-webhook-config-file w
--authorization-webhook-version v1beta1 --authorization-webhook-cache-authorized-ttl 5m
--authorization-webhook-cache-unauthorized-ttl 30s --audit-webhook-config-file w
--audit-webhook-mode batch --audit-webhook-batch-buffer-size 10000
--audit-webhook-batch-max-size 400 --audit-webhook-batch-max-wait 30s
--audit-webhook-batch-throttle-enable false --audit-webhook-batch-throttle-qps 10
--audit-webhook-batch-throttle-burst 15 --audit-webhook-initial-backoff 10s`;

const COMPONENT = `
--kubeconfig k --leader-elect false --leader-elect-lease-duration 15s
--leader-elect-renew-deadline 10s --leader-elect-retry-period 2s
--leader-elect-resource-name x --leader-elect-resource-namespace kube-system
--secure-port 0 --bind-address 0.0.0.0 --tls-cert-file c --tls-private-key-file k
--client-ca-file ca.crt`;

const COMMAND_LINES: Readonly<Record<string, string>> = {
  "up": `${API_SERVER} --data-dir .balsa --hollow-nodes 5000 --cri unix:///run/crio/crio.sock
    --etcd-port 2379 --scheduler-config s.yaml`,
  "apiserver": `${API_SERVER} --datastore-cafile ca.crt --datastore-certfile c --datastore-keyfile k
    --pki-dir pki --advertise-address 192.0.2.1 --tls-san api.example,192.0.2.2
    --kubelet-client-certificate c --kubelet-client-key k --kubelet-certificate-authority ca.crt
    --kubelet-preferred-address-types InternalIP,Hostname`,
  "controller-manager": COMPONENT,
  "scheduler": `${COMPONENT} --scheduler-config s.yaml --config s.yaml`,
  "kubelet": `--kubeconfig k --container-runtime-endpoint unix:///run/containerd/containerd.sock
    --hostname-override n1 --node-ip 192.0.2.1 --address 0.0.0.0 --port 10250 --root-dir kubelet
    --tls-cert-file c --tls-private-key-file k --client-ca-file ca.crt --cluster-dns 10.96.0.10
    --cluster-domain cluster.local`,
  "explain":
    "pod web --kubeconfig k -n default --namespace default --at 7 --scheduler-config s.yaml -o json --output html",
  "version": "",
};

const STORE = `
--name a --data-dir d --listen-client-urls http://127.0.0.1:2379,unix:///run/store.sock
--advertise-client-urls http://127.0.0.1:2379 --listen-peer-urls http://127.0.0.1:2380
--initial-advertise-peer-urls http://127.0.0.1:2380
--initial-cluster a=http://127.0.0.1:2380,b=http://127.0.0.1:2381
--initial-cluster-state existing --initial-cluster-token t --cert-file c --key-file k
--client-cert-auth --trusted-ca-file ca.crt --peer-cert-file c --peer-key-file k
--peer-client-cert-auth true --peer-trusted-ca-file ca.crt --snapshot-count 10000
--heartbeat-interval 100 --election-timeout 1000 --quota-backend-bytes -1
--auto-compaction-mode periodic --auto-compaction-retention 1h --max-request-bytes 1572864
--listen-metrics-urls http://127.0.0.1:2381 --log-level warn`;

function parse(sections: FlagSections, text: string, operands: readonly string[] = []) {
  return parseFlags(sections, text.split(/\s+/).filter((word) => word !== ""), { operands });
}

Deno.test("every flag of the first release is still accepted with its values", async () => {
  for (const [name, text] of Object.entries(COMMAND_LINES)) {
    const { operands, sections } = (await COMMANDS[name].load()).command;
    const parsed = parse(sections, text, operands);
    assert.equal(parsed.kind, "values", `${name}: ${JSON.stringify(parsed)}`);
  }
  const store = parse(SERVER_SECTIONS, STORE);
  assert.equal(store.kind, "values", JSON.stringify(store));
});

Deno.test("the benches cores and threads accept their flags", async () => {
  // The unknown commit, or a missing git, ends the bench before it measures anything.
  const end = ["--against", "no-such-commit"];
  const cores = await benchCommand("cores", "--requests", "10", "--quick", ...end);
  const threads = await benchCommand("threads", "--cores", "8", ...end);
  for (const { stderr } of [cores, threads]) {
    assert.match(stderr, /^bench writes: (.*no-such-commit|--against needs (a )?git)/);
  }
  assert.match(threads.stdout, /--cores has no effect/);
});
