/** Tests that the text of a cluster's users can't control the terminal of a `balsa` command. */
import assert from "node:assert/strict";
import { pods, secrets } from "../../../agents/api/resources.ts";
import { balsa, clientOf, HOLLOW, withCluster } from "../../system/cluster.ts";
import { systemTest } from "../../system/tools.ts";

/** Clears the screen, writes the clipboard, changes the direction, and starts a line. */
const TEXT = "x\x1b[2J\x1b]52;c;aGk=\x07\x9b2J\u202e\r\nforged";
// deno-lint-ignore no-control-regex
const CONTROL = /[\x00-\x08\x0b-\x1f\x7f-\x9f\u202e]/;

systemTest(
  "commands print the control characters of objects as text",
  [],
  () =>
    withCluster(HOLLOW, async (cluster) => {
      const client = await clientOf(cluster);
      try {
        const volumes = [{ name: "v", persistentVolumeClaim: { claimName: TEXT } }];
        await client.create(pods, {
          metadata: { namespace: "kube-system", name: "esc" },
          spec: { containers: [{ name: "c", image: "i" }], volumes },
        });
        await client.create(secrets, {
          metadata: { namespace: "kube-system", name: "bootstrap-token-abcdef" },
          type: "bootstrap.kubernetes.io/token",
          stringData: {
            "token-id": "abcdef",
            "token-secret": "0123456789abcdef",
            description: TEXT,
          },
        });
      } finally {
        client.close();
      }
      const pod = ["esc", "--namespace", "kube-system", "--kubeconfig", cluster.kubeconfig];
      const commands = [
        ["explain", "pod", ...pod],
        ["explain", "pod", ...pod, "--output", "json"],
        ["advise", "start", ...pod],
        ["token", "list", "--data-dir", cluster.dataDir],
      ];
      for (const args of commands) {
        const { stdout, stderr } = await balsa(...args);
        assert.match(stdout, /x\\u001b\[2J/, `${args.join(" ")}: ${stderr}`);
        assert.doesNotMatch(stdout + stderr, CONTROL, args.join(" "));
        assert.doesNotMatch(stdout, /^forged/m, args.join(" "));
        if (args.includes("json")) JSON.parse(stdout);
      }
      const { stderr } = await balsa("simulate", "--recording", TEXT);
      assert.match(stderr, /x\\u001b\[2J/);
      assert.doesNotMatch(stderr + cluster.printed(), CONTROL);
    }),
);
