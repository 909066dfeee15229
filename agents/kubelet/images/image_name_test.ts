/** Tests of the validation of image names. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { imageNameProblem } from "./image_name.ts";

const names = fc.tuple(
  fc.constantFrom("", "localhost/", "Mirror.example:5000/", "[fd00::1]:443/", "192.0.2.1/"),
  fc.array(fc.stringMatching(/^[a-z0-9]{1,5}((\.|_|__|--?)[a-z0-9]{1,5})?$/), { minLength: 1 }),
  fc.constantFrom("", ":v1.2-RC_3", ":_"),
  fc.constantFrom("", `@sha256:${"0f".repeat(32)}`),
).map(([registry, path, tag, digest]) => registry + path.join("/") + tag + digest);

Deno.test("valid image names are accepted, but not with an empty tag, a space or a scheme", () => {
  fc.assert(fc.property(names, (name) => {
    assert.equal(imageNameProblem(name), null);
    for (const broken of [`${name}:`, `${name} `, `https://${name}`, `${name}/`, `${name}@`]) {
      assert.match(imageNameProblem(broken) ?? "", /invalid reference format$/, broken);
    }
  }));
});

Deno.test("the problem of an upper-case image name says so", () => {
  assert.match(imageNameProblem("registry.example/MyApp:1")!, /must be lowercase$/);
});
