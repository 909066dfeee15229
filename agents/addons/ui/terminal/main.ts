/**
 * A terminal in a container. A page of its own: the terminal needs styles that the UI's content
 * security policy forbids.
 */
import { FitAddon } from "@xterm/addon-fit";
import { Terminal } from "@xterm/xterm";
import "@xterm/xterm/css/xterm.css";
import { objectPath, PODS } from "../app/data/paths.ts";
import { Session } from "../app/data/session.ts";
import "./page.css";
import { inputMessage, protocolsOf, readMessage, sizeMessage } from "./channels.ts";

/** The best shell that the image has. */
const SHELL = "command -v bash >/dev/null && exec bash || exec sh";

const session = new Session();
const place = new URLSearchParams(location.hash.slice(1));
const [namespace, pod, container] = ["namespace", "pod", "container"]
  .map((name) => place.get(name) ?? "");

const terminal = new Terminal({ cursorBlink: true, fontFamily: "ui-monospace, monospace" });
const fit = new FitAddon();
terminal.loadAddon(fit);
terminal.open(document.getElementById("terminal")!);
fit.fit();

function urlOf(): string {
  const query = new URLSearchParams({ stdin: "true", stdout: "true", tty: "true", container });
  for (const word of ["sh", "-c", SHELL]) query.append("command", word);
  const path = objectPath(PODS, namespace, pod);
  return `${location.origin.replace(/^http/, "ws")}${path}/exec?${query}`;
}

/** The text of earlier sessions stays. */
function connect(): void {
  const socket = new WebSocket(urlOf(), protocolsOf(session.token));
  socket.binaryType = "arraybuffer";
  const sendSize = () => socket.send(sizeMessage(terminal.cols, terminal.rows));
  let early = "";
  const isOpen = () => socket.readyState === WebSocket.OPEN;
  const listeners = [
    terminal.onData((text) => {
      if (isOpen()) socket.send(inputMessage(text));
      else early += text;
    }),
    terminal.onResize(() => isOpen() && sendSize()),
  ];
  let reason = "the connection was lost";
  session.onLeft = () => {
    reason = "you have signed out";
    document.title = "Terminal";
    terminal.reset();
    socket.close();
  };
  socket.onopen = () => {
    sendSize();
    if (early !== "") socket.send(inputMessage(early));
    terminal.focus();
  };
  socket.onmessage = ({ data }: MessageEvent<ArrayBuffer>) => {
    const message = readMessage(new Uint8Array(data));
    if (message?.kind === "output") terminal.write(message.bytes);
    if (message?.kind === "end") reason = message.problem || "the shell has ended";
  };
  socket.onclose = () => {
    for (const listener of listeners) listener.dispose();
    terminal.write(`\r\n\x1b[7m ${reason}; Enter starts a new shell \x1b[0m\r\n`);
    const again = terminal.onData((text) => {
      if (text !== "\r") return;
      again.dispose();
      connect();
    });
  };
}

document.title = `${pod} – Balsa`;
addEventListener("resize", () => fit.fit());
await session.join();
connect();
