/**
 * The versions of Iggy that Winnow reads over the network, and the error messages for other versions.
 *
 * From Iggy 0.9 on, a login names a protocol version, which is numbered separately from the server. A server that
 * doesn't support it answers with the range that it accepts. Even a patch version of the protocol may change a message
 * layout, so Winnow never claims a version that it doesn't know.
 */
import { BrokerFault } from '../remote/retries.js';

/** Named after the server that speaks it. */
export type Protocol = '0.8' | '0.9' | '0.10';

/** The protocol versions of those servers: 0.11.0 and 0.12.2, packed with 10 bits for each part. */
export const PROTOCOL_NUMBERS = { '0.9': 11 << 10, '0.10': (12 << 10) + 2 } as const;

const KNOWN = 'Iggy 0.8, 0.9 and 0.10';
const READ_FILES = "give Winnow the server's data folder in place of this URL";

/** A server has refused a login for its protocol, before it looked at the password. */
export class OtherProtocol extends BrokerFault {
  /** True if it would accept the protocol of 0.10. */
  readonly accepts10: boolean;

  constructor(lowest: number, highest: number) {
    const known = PROTOCOL_NUMBERS['0.10'];
    const found = `speaks Iggy's protocol ${[20, 10, 0].map((shift) => (highest >> shift) & 1023).join('.')}`;
    super(
      lowest > known
        ? `${found}, which is newer than Winnow knows: it reads ${KNOWN} (protocol 0.12.2). Upgrade Winnow, or read the files: ${READ_FILES}`
        : `${found}, which no release of Iggy has. Use a release of ${KNOWN}, or read the files: ${READ_FILES}`,
      true,
    );
    this.accepts10 = lowest <= known && known <= highest;
  }
}

/** Returns the error for an unsupported version. `found` completes "The server …", as in "is Iggy 0.7". */
export function unsupportedVersion(found: string): BrokerFault {
  const wayRound = `Read its files instead: ${READ_FILES}`;
  return new BrokerFault(`${found}, but Winnow reads only ${KNOWN} over the network. ${wayRound}`, true);
}
