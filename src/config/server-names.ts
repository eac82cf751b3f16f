/**
 * The pattern in `kafka.server_names`, such as `broker-{node}.winnow.example:443`. It gives each broker a host name,
 * which clients send back in their TLS handshakes.
 *
 * Invariant: each broker has exactly one name. For example, broker 1 is `broker-1`, and `broker-01` names no broker.
 */
import { type SettingFault, shown } from './setting.js';

const NODE = '{node}';
const EXAMPLE = 'broker-{node}.winnow.example';
/** Kafka's node ids are 32-bit integers. */
const NODE_ID_MAX = 2 ** 31 - 1;
/** DNS allows this many characters in a name, and 63 between two dots. */
const NAME_LENGTH_MAX = 253;
/** Java sends no server name that has other characters, such as `_`. */
const LABEL = /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/;

export class ServerNames {
  /** The port that clients connect to, if the pattern has one. */
  readonly port: number | undefined;
  private readonly before: string;
  private readonly after: string;

  private constructor(before: string, after: string, port: number | undefined) {
    this.before = before;
    this.after = after;
    this.port = port;
  }

  static read(text: string): ServerNames | SettingFault {
    const expected = (what: string): SettingFault => ({ fault: `expected ${what}, given ${shown(text)}` });
    const [, host = text, digits] = /^(.*):(\d+)$/.exec(text) ?? [];
    const port = digits === undefined ? undefined : Number(digits);
    if (port !== undefined && (port < 1 || port > 65_535)) return expected('a port from 1 to 65535');
    const parts = host.split(NODE).map((part) => part.toLowerCase());
    if (parts.length !== 2) return expected(`a host name with ${NODE} once, such as ${EXAMPLE}`);
    const names = new ServerNames(parts[0]!, parts[1]!, port);
    const longest = names.nameOf(NODE_ID_MAX);
    const labels = longest.split('.');
    if (longest.length > NAME_LENGTH_MAX || !labels.every((label) => LABEL.test(label)))
      return expected(`one valid host name of letters, digits, hyphens and dots, such as ${EXAMPLE}`);
    if (labels.length === 1) return expected('a name with a dot, because Java sends no server name without one');
    if (/\.\d+$/.test(longest)) return expected('a host name, because clients send no server name for an IP address');
    return names;
  }

  /** In lower case, and without the port. */
  get pattern(): string {
    return this.before + NODE + this.after;
  }

  /**
   * The certificate wildcard that covers all brokers' names, such as `*.winnow.example`, or undefined if none can. A
   * wildcard can only replace the first label of a name that has at least three.
   */
  get wildcard(): string | undefined {
    const [, ...domain] = this.after.split('.');
    return this.before.includes('.') || domain.length < 2 ? undefined : `*.${domain.join('.')}`;
  }

  nameOf(nodeId: number): string {
    return `${this.before}${nodeId}${this.after}`;
  }

  /** Takes any text, in any case. Returns undefined unless it is the name of a node id. */
  nodeOf(name: string): number | undefined {
    const digits = name.slice(this.before.length, name.length - this.after.length);
    if (!/^\d{1,10}$/.test(digits)) return undefined;
    const nodeId = Number(digits);
    return nodeId <= NODE_ID_MAX && this.nameOf(nodeId) === name.toLowerCase() ? nodeId : undefined;
  }
}
