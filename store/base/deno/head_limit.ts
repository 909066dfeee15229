/** The limit of the URL and headers of HTTP/1.1 messages. */

/**
 * An option of `node:http` for the size of a head, which equals the limit of HTTP/2. The default of
 * 16 KiB is too small: `kubectl exec` sends its command in the URL, and a token lists all groups.
 */
export const HEAD_LIMIT = { maxHeaderSize: 64 * 1024 } as const;
