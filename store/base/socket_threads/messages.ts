/** The messages between the main thread and a socket thread. Their ID is that of a connection. */

export const Message = {
  /** From the thread: it has loaded its modules. */
  ready: 0,
  /** To the thread: `TlsServerConfig` as JSON, for the connections that follow. */
  tls: 1,
  /** To the thread: the file descriptor of an accepted connection, as JSON. */
  adopt: 2,
  /** From the thread: the connection is established; its `PeerIdentity` as JSON. */
  opened: 3,
  /** From the thread: a `SocketProblem` as JSON. */
  problem: 4,
  /** From the thread: the file descriptor is closed. */
  released: 5,
  /** Plain bytes of the connection. */
  data: 6,
  /** The receiver has consumed another CREDIT_BYTES. */
  credit: 7,
  /** From the thread: the client sends nothing more. */
  end: 8,
  /** To the thread: close the connection after its data. */
  close: 9,
  /** To the thread: close the connection, and drop the data that its client has not read. */
  abort: 10,
} as const;

export type SocketProblem = readonly [detail: string, address?: string | null];
