/**
 * The options of a connection, and the reasons for which it closes.
 * Source: RFC 9113 section 6.5.2 for the settings behind the limits.
 */
import type { UnaryHandler } from "./unary.ts";
import type { ErrorCode } from "./frames.ts";
import type { HeaderBlock } from "./header_block.ts";
import type { Http2Stream } from "./stream.ts";

/** Bounds one side sets for its peer. */
export interface ConnectionLimits {
  /** Streams the peer may have open. Default 1000. */
  readonly maxConcurrentStreams?: number;
  /** Bytes one stream may send before it is credited. Default 1 MiB. */
  readonly streamWindow?: number;
  /** Bytes all streams may send before they are credited. Default 16 MiB. */
  readonly connectionWindow?: number;
  /** Largest header list taken, bytes as RFC 9113 counts them. Default 64 KiB. */
  readonly maxHeaderListBytes?: number;
  /**
   * Beyond this much unwritten output, data waits in the queues of its streams. Default 1 MiB, which
   * one write can exceed by any length.
   */
  readonly outputBytes?: number;
}

export interface ConnectionOptions extends ConnectionLimits {
  readonly role: "server" | "client";
  /** Monotonic milliseconds, for the flood meter. */
  readonly now: () => number;
  /** Server: a request's head arrived; set the stream's callbacks before returning. */
  readonly onStream?: (stream: Http2Stream) => void;
  /**
   * Server: the handler that takes requests with this header block without a stream; called once
   * for each distinct block.
   */
  readonly unaryOf?: (headers: HeaderBlock) => UnaryHandler | null;
  /** Server: a request was rejected for its headers, and the connection stays open; for logging. */
  readonly onRefused?: (detail: string) => void;
  /** The output buffer has become non-empty. */
  readonly onOutput: () => void;
  /** The connection has ended: flush pending output and close the socket. Called once. */
  readonly onClosing: (reason: CloseReason) => void;
  /** Client: the peer takes no new streams; those above `lastStreamId` were not processed. */
  readonly onGoAway?: (lastStreamId: number) => void;
  /** The peer's SETTINGS were applied; they are its first frame. */
  readonly onSettings?: () => void;
  /** A ping from this side was acknowledged. */
  readonly onPong?: () => void;
}

export interface CloseReason {
  readonly code: ErrorCode;
  readonly detail: string;
  /** True if the peer ended it (GOAWAY or end of input) rather than this side. */
  readonly byPeer: boolean;
}
