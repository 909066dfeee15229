/**
 * The responses of webhooks for tokens, access and images. Import it with `import()`: a server
 * without such webhooks then starts without the schema library.
 */
import { z } from "zod";

/** As in Go, an absent member and `null` are the zero value of its type. */
function orZero<Schema extends z.ZodType>(schema: Schema, zero: unknown) {
  return z.preprocess((value) => value ?? zero, schema);
}

const flag = orZero(z.boolean(), false);
const text = orZero(z.string(), "");
const texts = orZero(z.array(text), []);

const user = z.object({
  username: text,
  uid: text,
  groups: texts,
  extra: z.record(z.string(), texts).nullish(),
});

export const TOKEN_REVIEW = z.object({
  status: orZero(z.object({ authenticated: flag, audiences: texts, user: orZero(user, {}) }), {}),
});

/** Without a status there is no decision, and the webhook's failure policy applies. */
export const ACCESS_REVIEW = z.object({
  status: z.object({ allowed: flag, denied: flag, reason: text }),
});

const auditAnnotations = orZero(z.record(z.string(), text), {});

export const IMAGE_REVIEW = z.object({
  status: orZero(z.object({ allowed: flag, reason: text, auditAnnotations }), {}),
});
