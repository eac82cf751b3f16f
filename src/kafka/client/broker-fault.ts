/**
 * A failed exchange with a broker. The message completes a sentence that starts with the broker's name and address:
 * "Broker main (localhost:9092) doesn't answer within 5000 ms."
 */
export class BrokerFault extends Error {
  override readonly name = 'BrokerFault';
  /** True if a retry would fail in the same way. */
  readonly isFinal: boolean;

  constructor(message: string, isFinal = false) {
    super(message);
    this.isFinal = isFinal;
  }
}
