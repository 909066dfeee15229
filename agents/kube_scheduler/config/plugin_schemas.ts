/** The plugin lists of a profile in a file. */
import * as z from "zod";
import { type Point, POINTS } from "./points.ts";

/** With this weight for every plugin, a node's total score still fits into 31 bits. */
const MAX_WEIGHT = 1_000_000;

const pluginRef = z.strictObject({
  name: z.string().min(1),
  weight: z.int().min(0).max(MAX_WEIGHT).optional(),
});
const pluginSet = z.strictObject({
  enabled: z.array(pluginRef).default([]),
  disabled: z.array(pluginRef).default([]),
});
export type PluginSet = z.infer<typeof pluginSet>;

export const plugins = z.strictObject(
  Object.fromEntries(POINTS.map((point) => [point, pluginSet.optional()])) as Record<
    Point,
    z.ZodOptional<typeof pluginSet>
  >,
);
export type Plugins = z.infer<typeof plugins>;
