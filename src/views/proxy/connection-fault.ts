/** Why the listener ends a connection. The message goes to the log, so it never holds bytes of a message. */
export class ConnectionFault extends Error {
  override readonly name = 'ConnectionFault';
}
