/** The libraries of the npm package: entry files by the names that users import them by. */
export const LIBRARIES = {
  store: "store/mod.ts",
  scheduler: "scheduler/mod.ts",
  client: "agents/package/client.ts",
} as const;
