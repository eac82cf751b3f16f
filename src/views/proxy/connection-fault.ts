/** Why the proxy closes a connection. The text is logged, so it must never contain bytes of a Kafka message. */
export class ConnectionFault extends Error {
  override readonly name = 'ConnectionFault';
}
