/** Recognises a peer that sends TLS or the PROXY protocol instead of a Kafka message, for a helpful log message. */

/** The first two bytes of a TLS alert and of a TLS handshake. */
const TLS_STARTS = new Set([0x1503, 0x1603]);

/** The first four bytes of the PROXY protocol: "PROX" in version 1, and two line ends in version 2. */
const PROXY_STARTS = new Set([0x50524f58, 0x0d0a0d0a]);

/** `start` is the first four bytes, as a number. The result continues a sentence after "the client" or "the broker". */
export function foreignProtocol(start: number): string | undefined {
  if (TLS_STARTS.has(start >>> 16)) return "speaks TLS, but the listener isn't configured for that";
  if (PROXY_STARTS.has(start))
    return "sent a PROXY protocol header, which the listener doesn't read. Turn that off in the balancer";
  return undefined;
}
