/**
 * The responses of webhooks for tokens, access and images. Import it with `import()`: a server
 * without such webhooks then starts without the schema library.
 */
import { z } from "zod";

export const TOKEN_REVIEW = z.object({
  status: z.object({
    authenticated: z.boolean().optional(),
    audiences: z.array(z.string()).nullish(),
    error: z.string().optional(),
    user: z.object({
      username: z.string().optional(),
      uid: z.string().optional(),
      groups: z.array(z.string()).nullish(),
      extra: z.record(z.string(), z.array(z.string())).nullish(),
    }).optional(),
  }),
});

export const ACCESS_REVIEW = z.object({
  status: z.object({
    allowed: z.boolean().optional(),
    denied: z.boolean().optional(),
    reason: z.string().optional(),
    evaluationError: z.string().optional(),
  }),
});

export const IMAGE_REVIEW = z.object({
  status: z.object({
    allowed: z.boolean().default(false),
    reason: z.string().default(""),
    auditAnnotations: z.record(z.string(), z.string()).default({}),
  }),
});
