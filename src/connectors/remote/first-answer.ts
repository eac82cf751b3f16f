/**
 * Asks several brokers for something that any of them knows, so that a dead or silent one doesn't hide the others.
 *
 * Invariant: while the first one answers promptly, no other is asked.
 */
import { NEXT_BROKER_DELAY_MS } from '../../core/limits/broker-limits.js';
import { BrokerFault } from './retries.js';

/**
 * Asks the next address as soon as one has failed, or after NEXT_BROKER_DELAY_MS without an answer. The earlier ones may
 * still answer. If all fail, it throws a {@link BrokerFault} that names them all by `textOf`.
 */
export function firstAnswer<Address, Answer>(
  addresses: readonly Address[],
  textOf: (address: Address) => string,
  send: (address: Address) => Promise<Answer>,
): Promise<{ readonly address: Address; readonly answer: Answer }> {
  return new Promise((resolve, reject) => {
    const faults = new Map<Address, BrokerFault>();
    const left = [...addresses];
    let timer: NodeJS.Timeout | undefined;
    const stopSending = (): void => {
      left.length = 0;
      clearTimeout(timer);
    };
    const sendToNext = async (): Promise<void> => {
      const address = left.shift();
      if (address === undefined) return;
      clearTimeout(timer);
      if (left.length > 0) timer = setTimeout(sendToNext, NEXT_BROKER_DELAY_MS);
      try {
        resolve({ address, answer: await send(address) });
        stopSending();
      } catch (thrown) {
        if (!(thrown instanceof BrokerFault)) {
          stopSending();
          return reject(thrown);
        }
        faults.set(address, thrown);
        if (faults.size < addresses.length) return sendToNext();
        reject(faultOfAll(addresses.map((one) => [textOf(one), faults.get(one)!])));
      }
    };
    void sendToNext();
  });
}

/** Such as "(a:9092, b:9092) can't be reached: ECONNREFUSED. Another broker (c:9092) doesn't answer within 5000 ms". */
export function faultOfAll(faults: readonly (readonly [address: string, BrokerFault])[]): BrokerFault {
  const byMessage = new Map<string, string[]>();
  for (const [address, { message }] of faults) byMessage.set(message, [...(byMessage.get(message) ?? []), address]);
  const sentences = [...byMessage].map(([message, addresses]) => `(${addresses.join(', ')}) ${message}`);
  const isFinal = faults.some(([, fault]) => fault.isFinal);
  return new BrokerFault(sentences.join('. Another broker '), isFinal, faults[0]?.[1].kind);
}
