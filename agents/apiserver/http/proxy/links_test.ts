/** Tests of rewritten links of proxied servers: redirects, and pages that arrive in chunks. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { PageLinks, throughProxy } from "./links.ts";

const BASE = "/api/v1/namespaces/default/pods/web/proxy";
const PLACE = { base: BASE, backend: "10.0.0.5:8080", host: "127.0.0.1:6443" };

Deno.test("proxy: links to the server itself are rewritten, others are unchanged", () => {
  const rows: Record<string, string> = {
    "/a?b#c": `${BASE}/a?b#c`,
    "/": `${BASE}/`,
    "http://10.0.0.5:8080/a": `${BASE}/a`,
    "//10.0.0.5:8080/a/": `${BASE}/a/`,
    "https://127.0.0.1:6443/a": `https://127.0.0.1:6443${BASE}/a`,
    [`${BASE}/a`]: `${BASE}/a`,
    "http://elsewhere/a": "http://elsewhere/a",
    "a/b": "a/b",
    "": "",
    "#top": "#top",
    "http://10.0.0.5:8080": "http://10.0.0.5:8080",
    "mailto:a/b": "mailto:a/b",
    "data:/x": "data:/x",
  };
  for (const [link, expected] of Object.entries(rows)) {
    assert.equal(throughProxy(link, PLACE), expected, link);
  }
});

const PAGE = `<!doctype html><!-- <a href="/no"> -->
<HTML><head><base href="/"><title>a < b <a href="/no"></title>
<script src='/app.js?a=1&amp;b=2' defer>if (a < b) x = '<a href="/no">';</script>
<link rel=icon href=/icon.png><style>a > b { background: url(/no) }</style></head>
<body data-x="a > b" background="/bg.png">x < y é <a title="href=/no" href="http://elsewhere/">out</a>
<form action = "/send" method=post><img src="rel.png" alt="/no"/></form></body></HTML>`;
const EXPECTED = PAGE
  .replace('<base href="/"', `<base href="${BASE}/"`)
  .replace("'/app.js", `'${BASE}/app.js`)
  .replace("href=/icon.png", `href="${BASE}/icon.png"`)
  .replace('"/bg.png"', `"${BASE}/bg.png"`)
  .replace('"/send"', `"${BASE}/send"`);

function passed(bytes: Uint8Array, cuts: readonly number[]): string {
  const links = new PageLinks(PLACE);
  const out: Uint8Array[] = [];
  let at = 0;
  for (const cut of [...cuts].sort((a, b) => a - b)) {
    out.push(links.push(bytes.subarray(at, cut)));
    at = Math.max(at, cut);
  }
  out.push(links.push(bytes.subarray(at)), links.end());
  return out.map((piece) => new TextDecoder("latin1").decode(piece)).join("");
}

Deno.test("proxy: a page's links are rewritten at any chunk boundary, but not in scripts, comments and text", () => {
  const bytes = new TextEncoder().encode(PAGE);
  const expected = new TextDecoder("latin1").decode(new TextEncoder().encode(EXPECTED));
  assert.equal(passed(bytes, []), expected);
  fc.assert(
    fc.property(fc.array(fc.nat(bytes.length), { maxLength: 12 }), (cuts) => {
      assert.equal(passed(bytes, cuts), expected);
    }),
    { numRuns: 300 },
  );
});

Deno.test("proxy: other bytes than HTML are unchanged and not delayed", () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 400 }), fc.array(fc.nat(400)), (bytes, cuts) => {
      const text = new TextDecoder("latin1").decode(bytes);
      assert.equal(passed(bytes, cuts.filter((cut) => cut <= bytes.length)), text);
    }),
    { numRuns: 300 },
  );
  const links = new PageLinks(PLACE);
  const endless = new TextEncoder().encode(`<a x="${"y".repeat(70_000)}`);
  assert.equal(links.push(endless).length, endless.length);
});
