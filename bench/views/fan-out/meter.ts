/**
 * Reads CPU time and TCP bytes from Linux. It needs no proxy and none of Winnow's metrics, so it measures any build in
 * the same way. TCP bytes are those of the applications, without the headers of packets.
 */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { coarseNanoseconds, ownNanoseconds, usageOf } from '../../../test/support/process-usage.js';
import type { RunningProxy } from '../stage.js';
import type { Producer } from './producer.js';
import type { Streams } from './streams.js';

/** What the broker writes besides its log and its replies, as a share of all and in bytes. */
const WRITES_SLACK = { share: 0.03, bytes: 2 << 20 };

export interface Metered {
  readonly broker: { readonly pid: number; readonly port: number; readonly producerSockets: ReadonlySet<string> };
  readonly producer: Producer;
  /** One for each replica, and none if the readers go to the broker. */
  readonly proxies: readonly RunningProxy[];
  readonly streams: Streams | undefined;
}

/** Totals so far, or their growth. */
export type Reading = Readonly<Record<Quantity, number>>;
type Quantity =
  | `${'winnow' | 'streams' | 'mainThread' | 'broker' | 'readers' | 'bench'}Ns`
  | `${'from' | 'to'}${'Broker' | 'Proxy'}Bytes`
  | 'brokerWritesBytes'
  | 'producedBytes'
  | 'derivedBytes'
  | 'records';

/** The CPU time of what stands between the base and its readers: Winnow or Kafka Streams. */
export const serviceNs = (one: Reading): number => one.winnowNs + one.streamsNs;
export const allNs = (one: Reading): number => serviceNs(one) + one.brokerNs + one.readersNs;

interface Socket {
  /** The port of the server, and the address of its client. */
  readonly name: string;
  readonly port: number;
  readonly sentBytes: number;
  readonly receivedBytes: number;
}

/** Returns the open connections of the servers at these ports. */
export async function socketsAt(ports: readonly number[]): Promise<Socket[]> {
  const filter = ports.map((port) => `sport = :${port}`).join(' or ');
  const options = ['--tcp', '--info', '--numeric', '--no-header', '--oneline'];
  const { stdout } = await promisify(execFile)('ss', [...options, filter], { maxBuffer: Infinity });
  return (stdout.match(/.+/g) ?? []).map((line) => {
    const [, port, client] = /:(\d+) +(\S+)/.exec(line.replace(/\[[^\]]*\]/g, 'host'))!;
    const count = (name: string): number => Number(new RegExp(` ${name}:(\\d+)`).exec(line)?.[1] ?? 0);
    const [sentBytes, receivedBytes] = [count('bytes_sent') - count('bytes_retrans'), count('bytes_received')];
    return { name: `${port} ${client}`, port: Number(port), sentBytes, receivedBytes };
  });
}

/**
 * Starts to measure, and returns the function that ends it. A reader that is not among the first `pids` has started in
 * between. Connections must stay open until the end, because Linux forgets the counts of a closed one.
 */
export async function startMeter(
  metered: Metered,
  pids: readonly number[],
): Promise<(pids: readonly number[]) => Promise<Reading>> {
  const ports = [metered.broker.port, ...metered.proxies.flatMap((proxy) => proxy.ports)];
  const socketsBefore = new Map((await socketsAt(ports)).map((socket) => [socket.name, socket]));
  const before = totalsOf(metered, pids);
  return async (pidsAfter) => {
    const sockets = (await socketsAt(ports)).filter(({ name }) => !metered.broker.producerSockets.has(name));
    const after = totalsOf(metered, pidsAfter);
    const grown = (isBroker: boolean, key: 'sentBytes' | 'receivedBytes'): number =>
      sockets
        .filter(({ port }) => (port === metered.broker.port) === isBroker)
        .reduce((sum, socket) => sum + socket[key] - (socketsBefore.get(socket.name)?.[key] ?? 0), 0);
    const keys = Object.keys(after) as (keyof typeof after)[];
    const reading: Reading = {
      ...(Object.fromEntries(keys.map((key) => [key, after[key] - before[key]])) as typeof after),
      fromBrokerBytes: grown(true, 'sentBytes'),
      toBrokerBytes: grown(true, 'receivedBytes'),
      fromProxyBytes: grown(false, 'sentBytes'),
      toProxyBytes: grown(false, 'receivedBytes'),
    };
    return { ...reading, fromBrokerBytes: sentByBroker(reading) };
  };
}

function totalsOf({ broker, producer, proxies, streams }: Metered, pids: readonly number[]) {
  const usages = proxies.map(({ service }) => usageOf(service.pid)!);
  return {
    winnowNs: usages.reduce((sum, { allThreadsMs }) => sum + allThreadsMs * 1e6, 0),
    mainThreadNs: usages.reduce((sum, { mainThreadMs }) => sum + mainThreadMs * 1e6, 0),
    streamsNs: streams === undefined ? 0 : coarseNanoseconds(streams.pid),
    brokerNs: coarseNanoseconds(broker.pid),
    readersNs: pids.reduce((sum, pid) => sum + coarseNanoseconds(pid), 0),
    benchNs: ownNanoseconds(),
    brokerWritesBytes: Number(/^wchar: (\d+)$/m.exec(readFileSync(`/proc/${broker.pid}/io`, 'utf8'))![1]),
    producedBytes: producer.bytes,
    derivedBytes: streams?.storedBytes() ?? 0,
    records: producer.records,
  };
}

/**
 * All that the broker has written, less its log, is a second count of what it sent. That one is a little too high, but it
 * survives a connection. So it is returned if the open connections show much less.
 */
function sentByBroker({ brokerWritesBytes, producedBytes, derivedBytes, fromBrokerBytes }: Reading): number {
  const sentBytes = brokerWritesBytes - producedBytes - derivedBytes;
  if (sentBytes - fromBrokerBytes <= WRITES_SLACK.share * brokerWritesBytes + WRITES_SLACK.bytes)
    return fromBrokerBytes;
  console.warn(
    `The broker's open connections show only ${fromBrokerBytes} bytes, so its ${sentBytes} written ones count.`,
  );
  return sentBytes;
}

export function peakMiB(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + usageOf(pid)!.peakRssBytes, 0) / 2 ** 20;
}

/** `sorted` rises. Returns NaN if it is empty. */
export function percentile(sorted: ArrayLike<number>, share: number): number {
  return sorted[Math.ceil(sorted.length * share) - 1] ?? NaN;
}
