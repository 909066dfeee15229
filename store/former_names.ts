/** Names that earlier releases of `mod.ts` and `client.ts` exported, as aliases. */
export type { StoreDeps as StorePorts } from "./deno_runtime.ts";
export { denoDeps as denoPorts } from "./deno_runtime.ts";
export type { ClientDeps as ClientPorts } from "./client/endpoints.ts";
export type { MembersResponse as MembersAnswer } from "./client/members.ts";
