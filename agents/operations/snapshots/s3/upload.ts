/**
 * Stores a file in a bucket, in parts if it is large, so that no more than one part is in memory. A
 * failed upload leaves nothing in the bucket.
 * Source: "Multipart upload" of Amazon's S3 guide.
 */
import { createHash } from "node:crypto";
import { elementOf } from "./bucket_name.ts";
import type { S3Call, S3Service } from "./service.ts";

const MEBIBYTE = 1024 * 1024;
/** Files up to this size are sent in one request. */
export const PART_BYTES = 16 * MEBIBYTE;
/** Limit of the service. */
const MAX_PARTS = 10_000;

/**
 * PURE.
 * @returns the size of each part except the last; 0 = the file is sent in one request
 */
export function planParts(fileBytes: number): number {
  if (fileBytes <= PART_BYTES) return 0;
  return Math.max(PART_BYTES, Math.ceil(fileBytes / MAX_PARTS / MEBIBYTE) * MEBIBYTE);
}

/** Errors: rejects with StartupError, or Deno's error if the file can't be read. */
export async function uploadFile(service: S3Service, path: string, key: string): Promise<void> {
  const { size } = await Deno.stat(path);
  const partBytes = planParts(size);
  if (partBytes === 0) {
    await service.ask({ method: "PUT", key, ...withDigest(await Deno.readFile(path)) });
    return;
  }
  const begun = await service.ask({ method: "POST", key, query: { uploads: "" } });
  const upload = { uploadId: elementOf(begun.text, "UploadId") ?? "" };
  try {
    const tags = await sendParts(service, { path, key, upload, partBytes, size });
    const parts = tags.map((tag, i) =>
      `<Part><PartNumber>${i + 1}</PartNumber><ETag>${escapeXml(tag)}</ETag></Part>`
    );
    const text = `<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`;
    await service.ask({ method: "POST", key, query: upload, body: new TextEncoder().encode(text) });
  } catch (error) {
    await service.ask({ method: "DELETE", key, query: upload }).catch(() => {});
    throw error;
  }
}

/** @returns the ETag of each part */
async function sendParts(
  service: S3Service,
  { key, partBytes, path, size, upload }: {
    readonly path: string;
    readonly key: string;
    readonly upload: { readonly uploadId: string };
    readonly partBytes: number;
    readonly size: number;
  },
): Promise<readonly string[]> {
  using file = await Deno.open(path);
  const buffer = new Uint8Array(partBytes);
  const tags: string[] = [];
  for (let at = 0; at < size; at += partBytes) {
    const body = buffer.subarray(0, Math.min(partBytes, size - at));
    for (let filled = 0; filled < body.length;) {
      const count = await file.read(body.subarray(filled));
      if (count === null) throw new Error(`${path} became shorter during the upload`);
      filled += count;
    }
    const query = { partNumber: String(tags.length + 1), ...upload };
    const { headers } = await service.ask({ method: "PUT", key, query, ...withDigest(body) });
    tags.push(headers.etag ?? "");
  }
  return tags;
}

/** A bucket with Object Lock and a default retention rejects uploads without this digest. */
function withDigest(body: Uint8Array): Pick<S3Call, "body" | "headers"> {
  return { body, headers: { "content-md5": createHash("md5").update(body).digest("base64") } };
}

function escapeXml(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
}
