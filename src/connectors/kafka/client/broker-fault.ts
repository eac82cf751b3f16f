/** Puts the errors of a Kafka broker in words for the user. */
import { addressText, type BrokerAddress } from '../../../config/broker-url.js';
import { BrokerFault } from '../../remote/retries.js';
import { KAFKA_ERRORS } from '../protocol/error-codes.js';
import { groupRight, type RightsKind, topicRight } from '../rights-kind.js';

/** The coordinator is loading, unavailable or has moved. A new cluster answers so until the first group lookup. */
export const COORDINATOR_ERRORS: readonly number[] = [14, 15, 16];

const { leaderNotAvailable, notLeader, olderLeaderEpoch, newerLeaderEpoch } = KAFKA_ERRORS;
const LEADER_ERRORS: readonly number[] = [notLeader, olderLeaderEpoch, newerLeaderEpoch];

export const HELD_BACK = `holds the partition back, as Winnow's listener does with a paused or lost view. "winnow kafka check" says why`;

/** The login lacks a permission. `adviceIn` words the advice for the cluster's kind, such as Kafka ACLs or AWS IAM. */
export class MissingRight extends BrokerFault {
  readonly adviceIn: (kind: RightsKind) => string;

  constructor(fact: string, grantIn: (kind: RightsKind) => string) {
    const adviceIn = (kind: RightsKind): string => `${fact}. Grant ${grantIn(kind)}`;
    super(adviceIn('acls'), true);
    this.adviceIn = adviceIn;
  }
}

/** A broker has never answered at its advertised address, which the user didn't configure. */
export class NeverReached extends BrokerFault {
  readonly advice: string;

  constructor({ message, kind }: BrokerFault, address: BrokerAddress) {
    super(message, false, kind);
    this.advice = `${advertisedAdvice(address)}. With --command-config, give that URL as the input`;
  }
}

/** Advice for an unreachable advertised address. It lacks the final full stop. */
export function advertisedAdvice(address: BrokerAddress): string {
  return (
    'The broker advertises that address. If it has another from here, as behind Docker or a forwarded port, ' +
    `add the option connect_to=${addressText(address)}=HOST:PORT to its URL or file: entry`
  );
}

/**
 * Converts a Kafka error code. Only a missing permission or feature is final (not retryable). Other errors go away once
 * a leader is elected or a broker has caught up.
 */
export function faultOf(error: number): BrokerFault {
  if (error === KAFKA_ERRORS.topicForbidden)
    return new MissingRight("doesn't let Winnow read this topic", (kind) =>
      kind === 'iam'
        ? `its role ${topicRight(kind, 'Describe')} and ${topicRight(kind, 'Read')} on it`
        : `its Kafka user ${topicRight(kind, 'Read')} access`,
    );
  if (error === KAFKA_ERRORS.groupForbidden)
    return new MissingRight(
      "doesn't let Winnow see a group's offsets",
      (kind) => `its Kafka user ${groupRight(kind)} on the group`,
    );
  if (error === KAFKA_ERRORS.unsupportedCompression)
    return new BrokerFault('speaks no version of Fetch that can carry the zstd batches of this topic', true);
  if (error === leaderNotAvailable)
    return new BrokerFault(`has no leader for this partition just now, or ${HELD_BACK}`);
  if (LEADER_ERRORS.includes(error)) return new BrokerFault('has no leader for this partition just now. Try again');
  if (COORDINATOR_ERRORS.includes(error)) return new BrokerFault("isn't ready to tell a group's offsets. Try again");
  if (error === KAFKA_ERRORS.timedOut)
    return new BrokerFault('gave up on the request after its own time limit, as it does if remote storage is slow');
  if (error === KAFKA_ERRORS.unknownServerError)
    return new BrokerFault(`answers with Kafka's error ${error}, whose cause is only in its log`);
  return new BrokerFault(`answers with Kafka's error ${error}`);
}
