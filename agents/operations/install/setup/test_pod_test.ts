/** Tests of the advice for a test pod that does not run. */
import assert from "node:assert/strict";
import { adviceFor } from "./test_pod.ts";

Deno.test("the advice names the image only if it can be the cause", () => {
  const advice = (reason: string) => adviceFor(reason, "pause:1");
  const notReady = advice("NodeNotReady");
  assert.match(notReady, /^run balsa check; (?!.*pause:1)/);
  assert.match(advice("CreateContainerError"), /^journalctl (?!.*pause:1)/);
  assert.match(
    advice("ImagePullBackOff"),
    /runtime needs the image pause:1/,
  );
  assert.match(advice("ContainerCreating"), /a network and the image/);
});
