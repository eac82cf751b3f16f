/**
 * The Iggy commands that find out which node of a cluster is safe to read from. They need Iggy 0.10. A partition's
 * "incarnation" is a number that changes when the partition is created again.
 *
 *   nodes  name of the cluster as a text, count u32, and for each: id u8 (only 0.10), name and host as texts,
 *          TCP port u16, three other ports, role u8, status u8
 *   a poll that may wait adds to a plain one: wait in µs u64, least records u32, most bytes u32, timeout in µs u64
 */
import type { BrokerAddress } from '../../config/broker-url.js';
import { BROKER_CONNECT_MS_MAX, BROKER_FIRST_CHUNK_BYTES } from '../../core/limits/broker-limits.js';
import { OFFSET_MAX } from '../../core/limits/limits.js';
import type { PartitionName } from '../../engine/source/files/listed-partition.js';
import { BrokerFault } from '../remote/retries.js';
import { type BodyReader, type Command, CONTEXT_BYTES, routeOf } from './messages.js';
import { partitionText, poll } from './poll.js';

/** A cluster's name and its nodes. */
export interface Roster {
  readonly name: string;
  readonly nodes: readonly { readonly id: number; readonly address: BrokerAddress }[];
}

const LEADER = 0;

/** The error statuses of a node that is in an election, is disconnected, has another incarnation, or isn't primary. */
const TRANSIENT_STATUSES = [57, 58, 87, 89];

const NO_SAFE_WAY =
  "Before 0.10, a node that lags or was replaced can answer with old or purged records, and nothing shows it. Upgrade Iggy to 0.10. A node's files can lag in the same way, so a search of them may be incomplete";

const NODES = { code: 12, what: 'its nodes', body: new Uint8Array(0) };

/** Lists the nodes, or gives undefined for a standalone server. Throws for a cluster older than 0.10. */
export const ROSTER: Command<Roster | undefined> = {
  ...NODES,
  read(fields, protocol) {
    const [name, count] = [fields.text(), fields.u32()];
    if (count <= 1) return undefined;
    if (protocol !== '0.10')
      throw new BrokerFault(`is in a cluster of ${count} nodes, but is Iggy ${protocol}. ${NO_SAFE_WAY}`, true);
    const nodes = fields.list(() => readNode(fields)).map(({ id, address }) => ({ id, address }));
    const isWhole = nodes.length === count && new Set(nodes.map(({ id }) => id)).size === count;
    return isWhole ? { name, nodes } : fields.fail(`there aren't ${count} different nodes`);
  },
};

/** Gets the id of the leader, which holds the metadata of streams and topics. Each partition has its own primary. */
export const LEADER_ID: Command<number | undefined> = {
  ...NODES,
  read(fields) {
    fields.text();
    fields.u32();
    return fields.list(() => readNode(fields)).find(({ role }) => role === LEADER)?.id;
  },
};

/** The id of the primary, as the asked node knows it. It is undefined if that node has another incarnation. */
export function primaryId(partitionName: PartitionName, incarnation: bigint): Command<number | undefined> {
  const route = routeOf(partitionName);
  return {
    ...route,
    read(fields, protocol) {
      const { context, primary } = route.read(fields, protocol)!;
      return contextOf(incarnation).compare(context, 0, 8, 0, 8) === 0 ? primary : undefined;
    },
    refused: (status) => throwIfTransient(status, partitionName),
  };
}

/**
 * Succeeds only at a primary that has applied every write that earlier primaries confirmed. Iggy checks that for a long
 * poll but not for a plain poll. So this is a long poll that asks for no record and waits for 0 µs.
 */
export function readiness(partitionName: PartitionName, incarnation: bigint): Command<void> {
  const limits = Buffer.alloc(24);
  limits.writeUInt32LE(1, 8);
  limits.writeUInt32LE(BROKER_FIRST_CHUNK_BYTES, 12);
  limits.writeUInt32LE(BROKER_CONNECT_MS_MAX * 1000, 16);
  return {
    code: 106,
    what: partitionText(partitionName),
    body: Buffer.concat([poll(partitionName, { offset: OFFSET_MAX }, 1, 0).body, limits]),
    context: contextOf(incarnation),
    read: () => undefined,
    refused: (status) => throwIfTransient(status, partitionName),
  };
}

/** Builds the context for a poll's header. A node that has another incarnation of the partition rejects that poll. */
export function contextOf(incarnation: bigint): Buffer {
  const context = Buffer.alloc(CONTEXT_BYTES);
  context.writeBigUInt64LE(incarnation);
  return context;
}

/** Throws a retryable error for a transient status. Unlike other errors, it leaves the connection open. */
function throwIfTransient(status: number, partitionName: PartitionName): undefined {
  if (TRANSIENT_STATUSES.includes(status))
    throw new BrokerFault(`can't serve ${partitionText(partitionName)} now (Iggy's error ${status})`);
}

function readNode(fields: BodyReader): Roster['nodes'][number] & { role: number } {
  const [id, , host] = [fields.u8(), fields.text(), fields.text()];
  const port = fields.bytes.readUInt16LE(fields.skip(8));
  return { id, address: { host, port }, role: fields.bytes[fields.skip(2)]! };
}
