/**
 * The thread that compresses the files of the web UI. The best quality takes seconds, and Deno
 * compresses on the calling thread, also with the asynchronous functions.
 */
import { brotliCompressSync, constants } from "node:zlib";
import { serveRequests } from "../../../store/base/threads/requests.ts";

const QUALITY = { params: { [constants.BROTLI_PARAM_QUALITY]: 11 } };

serveRequests((text: string): Uint8Array => new Uint8Array(brotliCompressSync(text, QUALITY)));
