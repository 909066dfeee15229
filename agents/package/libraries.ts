/** The libraries of the npm package: entry files by the names that users import them by. */
export const LIBRARIES = {
  store: "agents/package/libraries/store.ts",
  scheduler: "agents/package/libraries/scheduler.ts",
  client: "agents/package/client.ts",
} as const;
