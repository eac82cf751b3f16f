/** Says, for the log, why a client's connection to a broker has failed. */
import { type BrokerAddress, type BrokerSettings, isSameAddress } from '../../config/broker-url.js';
import { tlsTrouble } from '../../core/tls/diagnosis.js';
import { advertisedAdvice } from '../../connectors/kafka/client/broker-fault.js';
import { ADDRESS_LIMIT, BROKER_TLS_ADVICE, MAPPED_ADVICE } from '../../connectors/kafka/client/connection.js';
import type { BrokerSocket } from './broker-socket.js';
import type { ClientLogin } from './logins/client-login.js';

type Failed = Pick<BrokerSocket, 'error'>;

/** True if the broker has closed the connection before it sent anything. */
export function isTurnedAway({ socket, error }: BrokerSocket): boolean {
  return (
    'bytesRead' in socket &&
    socket.bytesRead === 0 &&
    (socket.readableEnded || error?.code === 'ECONNRESET' || error?.code === 'EPIPE')
  );
}

/** Describes the TLS problem, if there is one. Otherwise returns `what` with the socket's error code. */
export function failureOf(
  broker: BrokerSocket,
  login: ClientLogin | undefined,
  what: string,
  usualCode?: string,
): string {
  const { error } = broker;
  const code = error?.code ?? error?.message ?? usualCode;
  const advice = login === undefined ? BROKER_TLS_ADVICE : MAPPED_ADVICE;
  const hint = isTurnedAway(broker) ? `. ${ADDRESS_LIMIT}, which all its clients share` : '';
  return tlsTrouble(error, advice)?.text ?? (code === undefined ? what : `${what} (${code})`) + hint;
}

/**
 * Advice on the broker's advertised address, to append to the message of a failed connection attempt. Empty if the user
 * configured the address, or if the failure was in TLS.
 */
export function addressAdvice(
  { error }: Failed,
  address: BrokerAddress,
  { addresses, connectTo = [] }: Pick<BrokerSettings, 'addresses' | 'connectTo'>,
): string {
  const given = [...addresses, ...connectTo.map(({ advertised }) => advertised)];
  if (given.some((one) => isSameAddress(one, address)) || tlsTrouble(error, BROKER_TLS_ADVICE)) return '';
  return `. ${advertisedAdvice(address)}`;
}
