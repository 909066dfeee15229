/** Tests of the error for a rejected token, depending on the server's clock. */
import assert from "node:assert/strict";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { makeIdentities } from "../../tests/fakes/https_api.ts";
import { secrets } from "../api/resources.ts";
import { describeClocks } from "./clock_difference.ts";
import { createHttpsClient } from "./https.ts";

const HOUR_MILLIS = 3_600_000;

Deno.test("a clock difference of a minute is harmless; a larger one is reported in the format of an age", () => {
  const cases = [
    [60_000, null],
    [-60_000, null],
    [61_000, "this machine's clock is 61s ahead of the server's"],
    [-HOUR_MILLIS, "this machine's clock is 60m behind the server's"],
    [365 * 24 * HOUR_MILLIS, "this machine's clock is 365d ahead of the server's"],
  ] as const;
  for (const [aheadMillis, expected] of cases) {
    assert.equal(describeClocks(aheadMillis), expected);
  }
});

Deno.test("the error for a rejected token contains the clock difference, but not the token", async () => {
  const { ca, server: { cert, key } } = await makeIdentities();
  let aheadMillis = 0;
  const seen: (string | undefined)[] = [];
  const server = createServer({ cert, key }, ({ headers, url }, response) => {
    if (url === "/livez") seen.push(headers.authorization);
    response.setHeader("date", new Date(Date.now() + aheadMillis).toUTCString());
    response.writeHead(401, { "content-type": "application/json" }).end(
      JSON.stringify({
        kind: "Status",
        code: 401,
        reason: "Unauthorized",
        message: "Unauthorized",
      }),
    );
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = createHttpsClient({ server: url, ca, token: "secret" });
  const refusal = () => client.list(secrets).then(() => "none", ({ message }: Error) => message);
  try {
    assert.equal(await refusal(), "Unauthorized");
    aheadMillis = HOUR_MILLIS + 30_000;
    assert.equal(
      await refusal(),
      "Unauthorized: this machine's clock is 60m behind the server's; " +
        "start chrony or systemd-timesyncd on both",
    );
    assert.deepEqual(seen, [undefined, undefined]);
  } finally {
    client.close();
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  }
});
