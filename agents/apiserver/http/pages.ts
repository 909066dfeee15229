/**
 * The web UI's files and its sign-in. They contain nothing of the cluster, and are served before
 * authentication; everything that the UI shows passes the whole pipeline, with the user's token.
 */
import { ApiError, unknownPath } from "../../api/status.ts";
import { chooseEncoding } from "./formats/accept_encoding.ts";
import { uiFile } from "./ui_files.ts";
import type { SignIn, SignInIssuers } from "../auth/sign_in.ts";
import { handleSignIn, SIGN_IN } from "./sign_in.ts";
import {
  type ApiRequest,
  type ApiResponse,
  bytesResponse,
  errorResponse,
} from "../requests/message.ts";

const ROOT = "/ui/";
const REDIRECT: ApiResponse = {
  ...bytesResponse(302, new Uint8Array(0), ""),
  headers: ["location", ROOT],
};

/** A request whose user is not known yet. */
export type PageRequest = Omit<ApiRequest, "user" | "body">;

/** True for the UI's paths; browsers that open the server's address are redirected there. */
export function isPage({ header, method, path }: PageRequest): boolean {
  if (path === "/") return method === "GET" && /\btext\/html\b/.test(header("accept") ?? "");
  return path.startsWith(ROOT) || path === "/ui";
}

export async function servePage(
  request: PageRequest & Pick<ApiRequest, "body">,
  signIn: SignIn,
  issuers: SignInIssuers | null = null,
): Promise<ApiResponse> {
  const { header, method, path } = request;
  if (path === SIGN_IN) return handleSignIn(request, signIn, issuers);
  if (!path.startsWith(ROOT)) return REDIRECT;
  const encoding = chooseEncoding(header("accept-encoding"), ["br"]);
  const isRead = method === "GET" || method === "HEAD";
  const found = isRead ? uiFile(path.slice(ROOT.length), encoding) : null;
  if (found === null) return errorResponse(unknownPath());
  const file = await found.catch((error) =>
    error instanceof ApiError ? error : Promise.reject(error)
  );
  if (file instanceof ApiError) return errorResponse(file);
  const { bytes, contentType, etag, headers: own } = file;
  const headers = [...own, "etag", etag, "cache-control", "no-cache", "vary", "Accept-Encoding"];
  if (header("if-none-match") === etag) {
    return { ...bytesResponse(304, new Uint8Array(0), ""), headers };
  }
  return {
    ...bytesResponse(200, bytes, contentType),
    headers: encoding === null ? headers : [...headers, "content-encoding", encoding],
  };
}
