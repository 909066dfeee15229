/** Tests of requests to S3 services: signatures, URLs of buckets, and responses. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { systemClock } from "../../../machine/clock.ts";
import { bucketUrl, elementOf, parseBucket, parseListing } from "./bucket_name.ts";
import { parseCredentials } from "./credentials.ts";
import { type S3Call, signCall } from "./service.ts";

Deno.test("signatures match the examples in Amazon's reference", async () => {
  const options = {
    name: "example",
    base: "https://examplebucket.s3.amazonaws.com/",
    region: "us-east-1",
    clock: { ...systemClock, nowMillis: () => Date.UTC(2013, 4, 24) },
    credentials: () =>
      Promise.resolve({
        accessKeyId: "AKIAIOSFODNN7EXAMPLE",
        secretAccessKey: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY",
      }),
  };
  const rows: [call: S3Call, signature: string][] = [
    [
      { method: "GET", key: "test.txt", headers: { range: "bytes=0-9" } },
      "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41",
    ],
    [
      { method: "GET", key: "", query: { "max-keys": "2", prefix: "J" } },
      "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7",
    ],
  ];
  for (const [call, signature] of rows) {
    const { headers } = await signCall(call, options);
    assert.equal(headers.authorization.split("Signature=")[1], signature, call.key);
  }
  const odd = { method: "GET", key: "a b+(é)%/c", query: { prefix: "a b+*" } };
  const { url } = await signCall(odd, options);
  assert.equal(url.pathname + url.search, "/a%20b%2B%28%C3%A9%29%25/c?prefix=a%20b%2B%2A");
});

Deno.test("URLs of buckets", () => {
  const rows: [text: string, found: string | null][] = [
    ["s3://backups", "backups "],
    ["s3://backups/", "backups "],
    ["s3://backups/balsa/one/", "backups balsa/one/"],
    ["S3://backups//one", "backups one/"],
    ["s3://", null],
    ["/var/backups", null],
    ["s3:backups", null],
    ["s3://My_Bucket/f", "My_Bucket f/"],
  ];
  for (const [text, wanted] of rows) {
    const found = parseBucket(text);
    assert.equal(found && `${found.bucket} ${found.prefix}`, wanted, text);
  }
  assert.equal(bucketUrl("a", "http://127.0.0.1:9000", "x"), "http://127.0.0.1:9000/a/");
  assert.equal(bucketUrl("a", "https://oss.example", "x", "dns"), "https://a.oss.example/");
  assert.equal(bucketUrl("a", null, "x", "path"), "https://s3.x.amazonaws.com/a/");
  assert.equal(bucketUrl("a", null, "eu-west-1"), "https://a.s3.eu-west-1.amazonaws.com/");
  assert.equal(bucketUrl("A_b", null, "cn-north-1"), "https://s3.cn-north-1.amazonaws.com.cn/A_b/");
  assert.equal(bucketUrl("a.b", null, "eu-west-1"), "https://s3.eu-west-1.amazonaws.com/a.b/");
});

Deno.test("a listing contains every key unchanged", () => {
  fc.assert(
    fc.property(fc.array(fc.string({ unit: "grapheme", minLength: 1 })), (keys) => {
      const objects = keys.map((key, i) =>
        `<Contents><Key>${encodeURIComponent(key)}</Key><Size>${i}</Size></Contents>`
      );
      const xml = `<ListBucketResult>${objects.join("\n")}</ListBucketResult>`;
      assert.deepEqual(parseListing(xml), {
        objects: keys.map((key, bytes) => ({ key, bytes })),
        next: null,
      });
    }),
    { numRuns: 100 },
  );
  const page = (isTruncated: boolean, token: string) =>
    parseListing(
      `<IsTruncated>${isTruncated}</IsTruncated><NextContinuationToken>${token}</NextContinuationToken>`,
    );
  assert.equal(page(true, "a&amp;b==").next, "a&b==");
  assert.deepEqual([page(false, "").next, page(false, "a").next], [null, null]);
  assert.throws(() => page(true, ""), /incomplete/);
  const refusal = "<Error><Code>NoSuchBucket</Code><Message>it&apos;s gone</Message></Error>";
  assert.deepEqual(["Code", "Message"].map((x) => elementOf(refusal, x)), [
    "NoSuchBucket",
    "it's gone",
  ]);
  assert.equal(elementOf("<html>", "Code"), null);
});

Deno.test("the credentials of the default profile are used", () => {
  const file = "[other]\r\naws_access_key_id=no\r\n[default]\r\nAWS_access_key_id = a\r\n" +
    "aws_secret_access_key = b=c#d;e \r\n[third]\r\naws_secret_access_key = no\r\n";
  assert.deepEqual(
    [...parseCredentials(file)],
    [["aws_access_key_id", "a"], ["aws_secret_access_key", "b=c#d;e"]],
  );
});
