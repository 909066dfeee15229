/** Provides the guest's images: one in its registry, and the sandbox image in a directory. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { IMAGES } from "../../../agents/up/machine/setup/plan_setup.ts";
import { run } from "../../system/runtime/directory.ts";
import { makeTestImages, type TestImage, writeImages } from "../../system/runtime/image.ts";
import { REGISTRY_PORT } from "./base_image.ts";
import type { Guest } from "./machine.ts";

/** In the guest's registry; the node has to pull it. */
export const PULLED_IMAGE = `localhost:${REGISTRY_PORT}/box:1`;
/** The text of its `/www/index.html`. */
export const IMAGE_TEXT = "from the registry";

/** A shutdown waits for processes that ignore SIGTERM. */
const PAUSE = ["sh", "-c", "trap exit TERM; sleep 2147483647 & wait"];

export async function provideImages(guest: Guest): Promise<void> {
  const dump = await guest.shell("containerd config dump");
  const sandbox = /sandbox_image = "(.+)"/.exec(dump)?.[1];
  assert(sandbox !== undefined, `containerd names no sandbox image:\n${dump}`);
  const [{ layers }] = await makeTestImages(guest.directory);
  await copyImage(guest, `${IMAGES}/sandbox.tar`, {
    name: sandbox,
    layers,
    config: { Cmd: PAUSE },
  });
  const page = join(guest.directory, "page");
  await Deno.mkdir(join(page, "www"), { recursive: true });
  await Deno.writeTextFile(join(page, "www/index.html"), IMAGE_TEXT);
  const config = { Cmd: ["sh"] };
  await copyImage(guest, "/run/box.tar", { name: PULLED_IMAGE, layers: [...layers, page], config });
  // containerd might still be starting.
  await guest.eventually(() => guest.shell("ctr images import /run/box.tar"));
  await guest.eventually(() => guest.shell(`ctr images push --plain-http ${PULLED_IMAGE}`));
  // containerd's namespaces share their layers.
  await guest.shell(`ctr images delete --sync ${PULLED_IMAGE}`);
}

async function copyImage(guest: Guest, path: string, image: TestImage): Promise<void> {
  const archive = join(guest.directory, "image.tar");
  await run("tar", ["-C", await writeImages(guest.directory, [image]), "-cf", archive, "."]);
  const text = (await Deno.readFile(archive)).toBase64();
  await guest.shell(`mkdir -p "$(dirname ${path})"; base64 --decode > ${path}`, text);
}
