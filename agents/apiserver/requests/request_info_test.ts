/** Tests of the name that a list's field selector gives the authorizers. */
import assert from "node:assert/strict";
import { apiTest } from "../../../tests/fakes/api_server.ts";
import { grant, ruleOf, userNamed } from "../../../tests/fakes/grants.ts";

apiTest(
  "resourceNames: a list is allowed if any term of its selector requires the name",
  async (api) => {
    const maps = "/api/v1/namespaces/default/configmaps";
    const user = userNamed("ann");
    await grant(api, user, [ruleOf("", "configmaps", "list", "one")]);
    for (const name of ["one", "one-more"]) await api.ask("POST", maps, { metadata: { name } });
    for (
      const [fieldSelector, expected] of [
        ["metadata.name==one", ["one"]],
        ["metadata.name=one,metadata.namespace=default", ["one"]],
        ["metadata.namespace=default,metadata.name=one", ["one"]],
        ["metadata.name=one,metadata.namespace=other", []],
        ["metadata.name=one,metadata.name=one-more", []],
        ["metadata.name!=one", 403],
        ["metadata.name=one-more,metadata.namespace=default", 403],
        ["metadata.name!=x\\,metadata.name\\=one", 403],
        ["metadata.name=one,broken", 403],
      ] as const
    ) {
      const url = `${maps}?${new URLSearchParams({ fieldSelector })}`;
      const { status, json } = await api.ask("GET", url, undefined, { user });
      const names = json.items?.map(({ metadata }: typeof json) => metadata.name);
      assert.deepEqual(names ?? status, expected, fieldSelector);
    }
  },
);
