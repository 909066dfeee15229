/** Tests of the protection against requests that other sites make a browser send. */
import assert from "node:assert/strict";
import { isForged } from "./cross_site.ts";

const CASES: readonly (readonly [string, string, Record<string, string>, boolean])[] = [
  ["kubectl sends no such header", "POST", {}, false],
  ["the web UI", "POST", { "sec-fetch-site": "same-origin" }, false],
  ["an address that the user typed", "GET", { "sec-fetch-site": "none" }, false],
  ["a form of another site", "POST", {
    "sec-fetch-site": "cross-site",
    "sec-fetch-mode": "navigate",
  }, true],
  ["a script of a neighbouring host", "DELETE", { "sec-fetch-site": "same-site" }, true],
  ["an image of another site", "GET", {
    "sec-fetch-site": "cross-site",
    "sec-fetch-mode": "no-cors",
  }, true],
  ["a link on another site", "GET", {
    "sec-fetch-site": "cross-site",
    "sec-fetch-mode": "navigate",
  }, false],
  [
    "a page that knows a token",
    "POST",
    { "sec-fetch-site": "cross-site", authorization: "Bearer t" },
    false,
  ],
  ["a WebSocket of another site", "GET", {
    upgrade: "websocket",
    origin: "https://other.example",
    host: "balsa:6443",
    "user-agent": "Mozilla/5.0",
  }, true],
  ["a WebSocket of another site in a browser with a changed name", "GET", {
    upgrade: "websocket",
    origin: "null",
    host: "balsa:6443",
    "accept-language": "en",
  }, true],
  ["a WebSocket of a Go library", "GET", {
    upgrade: "websocket",
    origin: "http://localhost",
    host: "balsa:6443",
    "user-agent": "e2e.test/v1.36.2 (linux/amd64)",
  }, false],
  ["a WebSocket of the web UI", "GET", {
    upgrade: "websocket",
    origin: "https://balsa:6443",
    "user-agent": "Mozilla/5.0",
    host: "balsa:6443",
  }, false],
  ["a WebSocket of kubectl", "GET", { upgrade: "websocket", host: "balsa:6443" }, false],
];

for (const [name, method, headers, expected] of CASES) {
  Deno.test(`cross-site requests: ${name} is ${expected ? "rejected" : "accepted"}`, () => {
    assert.equal(isForged(method, (header) => headers[header]), expected);
  });
}
