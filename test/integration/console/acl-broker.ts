/** A mock cluster with logins that also lists ACLs. It doesn't enforce them: `unreadable` decides who reads. */
import { DESCRIBE_ACLS } from '../../../src/connectors/kafka/protocol/admin-messages.js';
import { APIS_BY_KEY } from '../../../src/connectors/kafka/protocol/apis.js';
import { KAFKA_ERRORS } from '../../../src/connectors/kafka/protocol/error-codes.js';
import { API_VERSIONS } from '../../../src/connectors/kafka/protocol/messages.js';
import { OPERATIONS } from '../../../src/connectors/kafka/protocol/operations.js';
import { LogBroker } from '../../support/kafka/log-broker.js';

const [LITERAL, PREFIXED] = [3, 4];
const [DENY, ALLOW] = [2, 3];

interface ReadAcl {
  readonly user: string;
  /** A topic, or a prefix followed by `*`. */
  readonly pattern: string;
  readonly host?: string;
  readonly isDenied?: boolean;
}

export class AclBroker extends LogBroker {
  readonly acls: ReadAcl[] = [];
  /** What DescribeAcls answers. */
  aclError: number = KAFKA_ERRORS.none;

  override get env(): Record<string, string> {
    return { ...super.env, WINNOW_KAFKA_BROKER: `kafka://winnow:secret@${this.address}?sasl=plain` };
  }

  protected override declareReads(): void {
    super.declareReads();
    // Unlike Winnow, kcat reads this reply to its end: a throttle time, and no tags.
    this.on(API_VERSIONS, () => ({ apis: [...APIS_BY_KEY.values()], rest: Buffer.alloc(5) }));
    this.on(DESCRIBE_ACLS, ({ name: topic }) => ({
      error: this.aclError,
      resources: this.acls.flatMap(({ user, pattern, host = '*', isDenied }) => {
        const [name, isPrefix] = [pattern.replace('*', ''), pattern.endsWith('*')];
        if (isPrefix ? !topic?.startsWith(name) : topic !== name) return [];
        const right = { operation: OPERATIONS.indexOf('Read'), permissionType: isDenied ? DENY : ALLOW };
        return {
          name,
          patternType: isPrefix ? PREFIXED : LITERAL,
          acls: [{ principal: `User:${user}`, host, ...right }],
        };
      }),
    }));
  }
}
