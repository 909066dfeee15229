/**
 * Tests of a bucket of a service that is overloaded, unresponsive, or has a self-signed
 * certificate.
 */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { createServer, type IncomingMessage, type RequestListener } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { selfSigned } from "../../../../tests/support/self_signed.ts";
import { ManualClock } from "../../../machine/manual_clock.ts";
import { type Clock, systemClock } from "../../../machine/clock.ts";
import { openBucket } from "./bucket.ts";
import { planParts } from "./upload.ts";

const FILE = "manual-20260101T000000Z_1f0c8a52.balsa";
const MEBIBYTE = 1024 * 1024;

interface World {
  readonly url: string;
  readonly directory: string;
  readonly open: (clock?: Clock, ca?: string) => ReturnType<typeof openBucket>;
}

async function withService(
  handle: (...exchange: Parameters<RequestListener>) => unknown,
  run: (world: World) => Promise<void>,
  pair?: { readonly cert: string; readonly key: string },
): Promise<void> {
  const directory = await Deno.makeTempDir({ prefix: "balsa-bucket-" });
  const credentials = join(directory, "credentials");
  await Deno.writeTextFile(credentials, "aws_access_key_id=a\naws_secret_access_key=b\n", {
    mode: 0o600,
  });
  const server = pair === undefined ? createServer(handle) : createTlsServer(pair, handle);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  const url = `${pair === undefined ? "http" : "https"}://localhost:${port}`;
  try {
    await run({
      url,
      directory,
      open: (clock = systemClock, ca) =>
        openBucket(
          { bucket: "b", prefix: "f/" },
          {
            s3Endpoint: url,
            s3EndpointCa: ca ?? null,
            s3Region: "here",
            s3BucketLookupType: "auto",
            s3CredentialsFile: credentials,
          },
          directory,
          clock,
        ),
    });
  } finally {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
    await Deno.remove(directory, { recursive: true });
  }
}

async function bytesOf(request: IncomingMessage): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of request) chunks.push(chunk);
  return new Uint8Array(await new Blob(chunks as Uint8Array<ArrayBuffer>[]).arrayBuffer());
}

/** Advances the clock until the promise has settled. */
async function settled<T>(promise: Promise<T>, clock: ManualClock): Promise<T> {
  let isOver = false;
  const over = promise.finally(() => isOver = true);
  over.catch(() => {});
  while (!isOver) {
    await clock.advance(1_000);
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
  return await over;
}

Deno.test("a request is retried if the service is overloaded", async () => {
  let requests = 0;
  await withService((_request, response) => {
    requests++;
    if (requests === 1) return response.destroy();
    if (requests === 2) return response.writeHead(503).end("<Error><Code>SlowDown</Code></Error>");
    if (requests === 3) return response.writeHead(500).end();
    return response.end(`<Contents><Key>f/${FILE}</Key><Size>3</Size></Contents>`);
  }, async ({ open }) => {
    const clock = new ManualClock();
    const found = await settled((await open(clock)).list(), clock);
    assert.deepEqual(found.map(({ file }) => file), [FILE]);
    assert.equal(requests, 4);
  });
});

Deno.test("a service that never responds results in an error with its address", async () => {
  let requests = 0;
  await withService(() => void requests++, async ({ open, url }) => {
    const clock = new ManualClock();
    const started = clock.nowMillis();
    const listing = settled((await open(clock)).list(), clock);
    await assert.rejects(listing, {
      message: `can't reach the S3 service at ${url}: ` + "no response within 30 s",
    });
    assert.equal(requests, 5);
    assert.ok(clock.nowMillis() - started < 5 * 60_000);
  });
});

Deno.test("each request uses the current credentials", async () => {
  const seen: (string | undefined)[] = [];
  await withService((request, response) => {
    seen.push(/Credential=(\w+)/.exec(request.headers.authorization ?? "")?.[1]);
    response.end("<ListBucketResult/>");
  }, async ({ directory, open }) => {
    const bucket = await open();
    await bucket.list();
    const text = "aws_access_key_id=renewed\naws_secret_access_key=b\n";
    await Deno.writeTextFile(join(directory, "credentials"), text);
    await bucket.list();
  });
  assert.deepEqual(seen, ["a", "renewed"]);
});

Deno.test("a rejected request is not retried", async () => {
  let requests = 0;
  await withService((_request, response) => {
    requests++;
    response.writeHead(403).end("<Error><Code>AccessDenied</Code><Message>no</Message></Error>");
  }, async ({ open }) => {
    await assert.rejects(
      (await open()).remove(FILE),
      /^StartupError: s3:\/\/b\/f\/: AccessDenied: no$/,
    );
    assert.equal(requests, 1);
  });
});

Deno.test("a self-signed certificate is accepted as its own CA, and otherwise reported", async () => {
  const directory = await Deno.makeTempDir({ prefix: "balsa-bucket-" });
  const pair = await selfSigned();
  await Deno.writeTextFile(join(directory, "cert"), pair.cert);
  await withService(
    (_request, response) => void response.end("<ListBucketResult/>"),
    async ({ open }) => {
      assert.deepEqual(await (await open(systemClock, join(directory, "cert"))).list(), []);
      await assert.rejects(
        (await open()).list(),
        ({ advice, message }: Error & { advice: string }) =>
          /unknown authority.*SELF_SIGNED/.test(message) && advice.includes("--s3-endpoint-ca"),
      );
    },
    pair,
  );
  await Deno.remove(directory, { recursive: true });
});

function md5Of(body: Uint8Array): string {
  return createHash("md5").update(body).digest("base64");
}

Deno.test("an upload has the digest that a bucket with Object Lock requires", async () => {
  const digests: unknown[] = [];
  await withService((request, response) => {
    digests.push(request.headers["content-md5"]);
    request.resume().on("end", () => response.end());
  }, async ({ directory, open }) => {
    await Deno.writeTextFile(join(directory, FILE), "abc");
    await (await open()).add(FILE);
  });
  // RFC 1321, A.5.
  assert.deepEqual(digests, [Uint8Array.fromHex("900150983cd24fb0d6963f7d28e17f72").toBase64()]);
});

Deno.test("a large archive is stored in parts, and a failed upload leaves nothing", async () => {
  const parts = new Map<number, Uint8Array>();
  const calls: string[] = [];
  let whole = "";
  let isFull = false;
  await withService(async (request, response) => {
    const body = await bytesOf(request);
    const { searchParams } = new URL(request.url!, "http://a");
    const part = Number(searchParams.get("partNumber"));
    calls.push(`${request.method}${part || ""}`);
    if (searchParams.has("uploads")) return response.end("<UploadId>a&amp;b</UploadId>");
    assert.equal(searchParams.get("uploadId"), "a&b");
    if (part > 0) {
      if (isFull) return response.writeHead(400).end("<Error><Code>QuotaExceeded</Code></Error>");
      assert.equal(request.headers["content-md5"], md5Of(body));
      parts.set(part, body);
      return response.writeHead(200, { etag: `"tag${part}"` }).end();
    }
    whole = new TextDecoder().decode(body);
    return response.end("<CompleteMultipartUploadResult/>");
  }, async ({ directory, open }) => {
    const bytes = new Uint8Array(33 * MEBIBYTE);
    for (let i = 0; i < bytes.length; i += 1_000) bytes[i] = i / 1_000;
    const path = join(directory, FILE);
    await Deno.writeFile(path, bytes);
    const bucket = await open();
    assert.equal(await bucket.add(FILE), `s3://b/f/${FILE}`);
    assert.deepEqual(calls, ["POST", "PUT1", "PUT2", "PUT3", "POST"]);
    const stored = new Uint8Array(
      await new Blob([1, 2, 3].map((i) => parts.get(i)! as Uint8Array<ArrayBuffer>)).arrayBuffer(),
    );
    assert.equal(Buffer.compare(stored, bytes), 0);
    assert.match(whole, /<PartNumber>3<\/PartNumber><ETag>"tag3"<\/ETag>/);
    calls.length = 0;
    isFull = true;
    await Deno.writeFile(path, bytes);
    await assert.rejects(bucket.add(FILE), /QuotaExceeded/);
    assert.deepEqual(calls, ["POST", "PUT1", "DELETE"]);
  });
});

Deno.test("no archive has more parts than a service accepts", () => {
  for (const gibibytes of [1, 5, 200, 5_000]) {
    const bytes = gibibytes * 1024 * MEBIBYTE;
    const part = planParts(bytes);
    assert.ok(Math.ceil(bytes / part) <= 10_000 && part <= 5 * 1024 * MEBIBYTE, `${gibibytes}`);
  }
  assert.equal(planParts(16 * MEBIBYTE), 0);
});
