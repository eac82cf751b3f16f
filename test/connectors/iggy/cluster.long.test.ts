/** How the Iggy client reads a cluster: only at a primary that a majority names, and that has all confirmed records. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { publicBrokerUrl } from '../../../src/config/public-url.js';
import { readIggyUrl, type IggySettings } from '../../../src/config/iggy-url.js';
import { LEADER_ID, readiness, ROSTER } from '../../../src/connectors/iggy/cluster-commands.js';
import type { IggyLog } from '../../../src/connectors/iggy/iggy-log.js';
import { BodyReader } from '../../../src/connectors/iggy/messages.js';
import { makeIdentity } from '../../support/certificates.js';
import { chunksOf, logAt, NEVER, numbered, payloadsOf, standInWith, TOPIC } from '../../support/iggy/reading.js';
import { CODES, type IggyStandIn } from '../../support/iggy/stand-in.js';
import { READINESS, StandInCluster } from '../../support/iggy/stand-in-cluster.js';

const MIB = 1024 * 1024;
const SEND_OPERATION = 160;
const [OLD, NEW] = [numbered(10, 'old'), numbered(5, 'new')];

/** All nodes have `OLD` in partition 0, whose primary is node 1. */
async function started(count?: number): Promise<{ cluster: StandInCluster; log: IggyLog }> {
  const cluster = await StandInCluster.start(count);
  cluster.append(0, OLD);
  return { cluster, log: logAt(cluster.url()) };
}

async function payloadsIn(log: IggyLog): Promise<string[]> {
  return payloadsOf(await chunksOf(await log.open(TOPIC, 0, NEVER)));
}

/** One try, without retries. */
async function endsIn(log: IggyLog): Promise<number[]> {
  const listed = (await log.listed(TOPIC))!;
  return Promise.all(listed.map(async (size, partition) => (await log.confirmSize({ ...TOPIC, partition }, size)).end));
}

function countOf(code: number, iggy: IggyStandIn): number {
  return iggy.requests.filter((request) => request.code === code).length;
}

describe('a cluster of Iggy 0.10', () => {
  it('gives the records, ends, times and identities of each primary, while the other nodes lag', async () => {
    const { cluster, log } = await started();
    const catchUp = cluster.append(0, NEW, [1]);
    cluster.append(1, ['only'], [2]);
    expect(await payloadsIn(log)).toEqual([...OLD, ...NEW]);
    expect(await chunksOf(await log.open(TOPIC, 1, NEVER))).toMatchObject([{ firstOffset: 0, nextOffset: 1, end: 1 }]);
    expect(await log.offsetLookup(NEVER).ends(TOPIC)).toEqual([15, 1]);
    expect(countOf(CODES.poll, cluster.nodes[0]!.iggy)).toBe(0);
    const sinceUs = Number(cluster.nodes[1]!.iggy.partition('fleet', 'changes').records[10]!.timestamp);
    const ranges = () => log.offsetLookup(NEVER).ranges(TOPIC, { sinceUs, wantsNewest: true, wantsIdentity: true });
    const whileLagging = await ranges();
    expect(whileLagging.partitions[0]).toMatchObject({ start: 10, end: 15 });
    catchUp(0, 2);
    expect(await ranges()).toEqual(whileLagging);
  });

  it('goes on at the new primary when the old one is killed in the middle of a scan', async () => {
    const { cluster, log } = await started();
    const partition = await log.open(TOPIC, 0, NEVER);
    const first = await partition.read(0, 1, NEVER);
    await cluster.nodes[1]!.iggy.close();
    cluster.append(0, NEW, [0, 2]);
    // The others name the dead node once more, and then hold an election.
    let routes = 0;
    cluster.nodes[0]!.onRequest = ({ code }) => {
      if (code === CODES.route && (routes += 1) > 1) cluster.elect(2, [0, 2]);
    };
    expect(payloadsOf([first, ...(await chunksOf(partition, first.nextOffset))])).toEqual([...OLD, ...NEW]);
    expect(await log.mayElect(TOPIC, NEVER)).toBe(true);
  });

  it('is not read at a primary that was replaced without knowing it, even if the URL names only that one', async () => {
    const { cluster } = await started();
    cluster.elect(1, [0, 1, 2]);
    const log = logAt(cluster.url('', [1]));
    expect(await payloadsIn(log)).toEqual(OLD);
    cluster.elect(2, [0, 2]);
    cluster.append(0, NEW, [0, 2]);
    for (const id of [0, 2]) cluster.nodes[id]!.iggy.createTopic('fleet', 'later');
    expect([await payloadsIn(log), await endsIn(log)]).toEqual([
      [...OLD, ...NEW],
      [15, 0],
    ]);
    expect((await log.topics(undefined, NEVER)).map(({ topic }) => topic)).toEqual(['changes', 'later']);
  });

  it('is not read at a new primary until that has the last records of the old one', async () => {
    const { cluster, log } = await started();
    const catchUp = cluster.append(0, NEW, [1]);
    const partition = await log.open(TOPIC, 0, NEVER);
    await chunksOf(partition);
    cluster.elect(2, [0, 1, 2]);
    const next = Object.assign(cluster.nodes[2]!, { isReady: false });
    await expect(endsIn(log)).rejects.toThrow("now (Iggy's error 58)");
    let tries = 0;
    next.onRequest = ({ code }) => {
      if (code !== READINESS || (tries += 1) !== 3) return;
      catchUp(2);
      next.isReady = true;
    };
    // Its short end would have looked like a log that has lost records.
    expect(await partition.read(15, MIB, NEVER)).toMatchObject({ nextOffset: 15, end: 15 });
  });

  it("does not take the confirmation of a producer's write for the readiness of a new primary", async () => {
    const { cluster, log } = await started();
    cluster.nodes[1]!.iggy.onReply = (reply, { code }) =>
      code === READINESS ? Buffer.from(reply).fill(SEND_OPERATION, 208, 209) : reply;
    await expect(endsIn(log)).rejects.toThrow("sent another client's reply");
  });

  it('is not read without a majority, although the primary answers', async () => {
    const { cluster, log } = await started();
    expect(await endsIn(log)).toEqual([10, 0]);
    for (const id of [0, 2]) cluster.nodes[id]!.primaries = [undefined, 2];
    await expect(endsIn(log)).rejects.toThrow('no 2 of 3 nodes that agree on a primary for partition 0');
    await Promise.all([0, 2].map((id) => cluster.nodes[id]!.iggy.close()));
    await expect(endsIn(log)).rejects.toThrow('no 2 of 3 nodes that agree on a leader');
    expect(await log.mayElect(TOPIC, NEVER)).toBe(false);
  });

  it('tells the ends of the other partitions while one has no primary', async () => {
    const { cluster, log } = await started();
    for (const node of cluster.nodes) node.primaries = [1, undefined];
    const lookup = log.offsetLookup(NEVER);
    expect(await lookup.ends(TOPIC)).toEqual([10, undefined]);
    const problem = { code: 'unavailable', detail: expect.stringContaining('a primary for partition 1') };
    expect((await lookup.ranges(TOPIC)).partitions).toMatchObject([{ start: 0, end: 10 }, { problem }]);
    cluster.elect(1, [0, 1, 2]);
    expect((await lookup.ranges(TOPIC)).partitions).toMatchObject([{ end: 10 }, { end: 0 }]);
  });

  it("shares a primary's list of ends among the partitions of a wide topic", async () => {
    const { cluster, log } = await started();
    cluster.members = Array.from({ length: 100 }, () => [0, 1, 2]);
    cluster.createTopic();
    cluster.elect(1, [0, 1, 2]);
    cluster.append(99, NEW, [1]);
    expect(await log.offsetLookup(NEVER).ends(TOPIC)).toEqual([...Array(99).fill(0), 5]);
    // A backup may be slow, so a few partitions may come late.
    expect(countOf(CODES.topic, cluster.nodes[1]!.iggy)).toBeLessThan(50);
  });

  it('goes on at the new primary if that changes between the check and the poll', async () => {
    const { cluster, log } = await started();
    const partition = await log.open(TOPIC, 0, NEVER);
    cluster.nodes[1]!.onRequest = ({ code }) => {
      if (code !== CODES.poll) return;
      cluster.elect(2, [0, 1, 2]);
      cluster.append(0, NEW, [0, 2]);
    };
    expect(payloadsOf(await chunksOf(partition))).toEqual([...OLD, ...NEW]);
  });

  it('counts the majority among the nodes that store a partition, also after it was created again', async () => {
    const { cluster, log } = await started(5);
    expect(await payloadsIn(log)).toEqual(OLD);
    cluster.members = [[3], [2, 4]];
    cluster.createTopic();
    for (const node of cluster.nodes) node.primaries = [3, 4];
    cluster.append(0, NEW);
    expect([await payloadsIn(log), await endsIn(log)]).toEqual([NEW, [5, 0]]);
  });

  it('is not read at a primary that still has a deleted topic of the same name', async () => {
    const { cluster, log } = await started();
    for (const id of [0, 2]) Object.assign(cluster.nodes[id]!.iggy.partition('fleet', 'changes'), { incarnation: 99n });
    await expect(endsIn(log)).rejects.toThrow("now (Iggy's error 87)");
  });

  it('ends a scan whose topic was deleted, and does not find it again', async () => {
    const { cluster, log } = await started();
    const partition = await log.open(TOPIC, 0, NEVER);
    await expect(log.open(TOPIC, 2, NEVER)).rejects.toMatchObject({ code: 'not_found' });
    for (const { iggy } of cluster.nodes) iggy.deleteTopic('fleet', 'changes');
    await expect(partition.read(0, MIB, NEVER)).rejects.toMatchObject({ code: 'source_changed' });
    await expect(log.open(TOPIC, 0, NEVER)).rejects.toMatchObject({ code: 'not_found' });
  });

  it('is read without waiting for a backup that is silent', async () => {
    const { cluster, log } = await started();
    const silent = createServer((socket) => socket.resume().on('error', () => undefined)).listen(0, '127.0.0.1');
    onTestFinished(() => void silent.close());
    await once(silent, 'listening');
    cluster.nodes[2]!.advertised.port = (silent.address() as AddressInfo).port;
    const connected = once(silent, 'connection') as Promise<[Socket]>;
    expect(await payloadsIn(log)).toEqual(OLD);
    // Winnow hasn't given up on it yet.
    const [socket] = await connected;
    expect(socket.closed).toBe(false);
    socket.destroy();
  });

  it('is read on after a restart of all nodes', async () => {
    const { cluster, log } = await started();
    const partition = await log.open(TOPIC, 0, NEVER);
    await Promise.all(cluster.nodes.map(({ iggy }) => iggy.restart()));
    expect(payloadsOf(await chunksOf(partition))).toEqual(OLD);
  });

  it('names the permission that its user lacks, without a retry', async () => {
    const { cluster, log } = await started();
    for (const { iggy } of cluster.nodes) iggy.forbidden.add(CODES.route);
    const problem = { retryable: false, detail: expect.stringContaining('read_stream') };
    await expect(payloadsIn(log)).rejects.toMatchObject({ problem });
  });
});

describe('the addresses of a cluster', () => {
  it('are tried in turn, but a wrong password is tried only once', async () => {
    const { cluster, log } = await started();
    await expect(payloadsIn(logAt(cluster.url().replace('secret', 'wrong')))).rejects.toThrow(
      'refuses the credentials',
    );
    expect(cluster.nodes.map(({ iggy }) => iggy.requests.length > 0)).toEqual([true, false, false]);
    await cluster.nodes[0]!.iggy.close();
    cluster.elect(1, [1, 2]);
    expect(await payloadsIn(log)).toEqual(OLD);
  });

  it('let a lookup start while the first one is silent', async () => {
    const { cluster } = await started();
    const silent = createServer((socket) => socket.resume().on('error', () => undefined)).listen(0, '127.0.0.1');
    onTestFinished(() => void silent.close());
    await once(silent, 'listening');
    const connected = once(silent, 'connection') as Promise<[Socket]>;
    const log = logAt(cluster.url().replace('@', `@127.0.0.1:${(silent.address() as AddressInfo).port},`));
    expect((await log.offsetLookup(NEVER).ranges(TOPIC)).partitions).toMatchObject([{ end: 10 }, { end: 0 }]);
    (await connected)[0].destroy();
  });

  it('are all shown to a reader who brings their own login', () => {
    const settings = readIggyUrl('iggy://me:hush@a,b:1') as IggySettings;
    expect(publicBrokerUrl(settings)).toBe('iggy://USER:PASSWORD@a:8090,b:1');
  });

  it('must not be those of separate servers', async () => {
    const [one, two] = [await standInWith({}, OLD), await standInWith({}, NEW)];
    const log = logAt(`${one.url()},127.0.0.1:${two.port}`);
    await expect(payloadsIn(log)).rejects.toThrow('is in no cluster, but its URL has several addresses');
  });

  it('get no login if they are local and the URL is not', async () => {
    const { cluster } = await started();
    // This spelling leads to the stand-in, but doesn't count as local.
    const log = logAt(cluster.url('', [0]).replace('127.0.0.1', '127.1'));
    await expect(payloadsIn(log)).rejects.toThrow(/on Winnow's own machine.*advertised_address/);
    expect(cluster.nodes.map(({ iggy }) => iggy.requests.length > 0)).toEqual([true, false, false]);
  });

  it('all use the TLS of the URL, and get no login without a certificate for their host', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'iggy-cluster-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const cluster = await StandInCluster.start(3, { tls: makeIdentity(folder, 'iggy') });
    cluster.append(0, OLD);
    const [first, , third] = cluster.nodes;
    third!.advertised.host = '127.0.0.1';
    const log = logAt(first!.iggy.url());
    expect(await payloadsIn(log)).toEqual(OLD);
    await expect(endsIn(log)).rejects.toThrow(/certificate.*advertised_address/);
    expect(third!.iggy.requests).toEqual([]);
  });

  it('get advice if the cluster gives a wrong one, and are learnt again once that is followed', async () => {
    const { cluster, log } = await started();
    const [other, primary] = [await standInWith({ version: '0.10' }, NEW), cluster.nodes[1]!];
    primary.advertised.port = other.port;
    await expect(endsIn(log)).rejects.toThrow(/isn't in the same cluster\. .*advertised_address/);
    await other.close();
    await expect(endsIn(log)).rejects.toThrow(new RegExp(`:${other.port}\\) .*advertised_address`));
    primary.advertised.port = primary.iggy.port;
    await Promise.all(cluster.nodes.map(({ iggy }) => iggy.restart()));
    expect(await payloadsIn(log)).toEqual(OLD);
  });
});

it("reads and writes the bytes of Iggy's own encoder, in its crate iggy_binary_protocol 0.11.1-edge.8", () => {
  const nodes =
    '05000000666c6565740300000002020000006e32030000003a3a319c1f010002000300010001020000006e3101000000629b1f010002000300000000020000006e3001000000619a1f0100020003000100';
  const bytes = Buffer.from(new SharedArrayBuffer(nodes.length / 2)).fill(nodes, 'hex');
  const fields = (): BodyReader => new BodyReader(bytes, bytes.length, 'its nodes');
  expect(LEADER_ID.read(fields(), '0.10')).toBe(1);
  expect(ROSTER.read(fields(), '0.10')?.nodes).toEqual([
    { id: 2, address: { host: '::1', port: 8092 } },
    { id: 1, address: { host: 'b', port: 8091 } },
    { id: 0, address: { host: 'a', port: 8090 } },
  ]);
  expect(Buffer.from(readiness({ ...TOPIC, partition: 1 }, 7n).body).toString('hex')).toBe(
    '010104000000000205666c65657402076368616e676573010100000001ffffffffffff1f00010000000000000000000000000100000000000100404b4c0000000000',
  );
});

it.each(['0.8', '0.9'] as const)('refuses a cluster of %s, and says why', async (version) => {
  const iggy = await standInWith({ version, nodes: 3 }, OLD);
  const detail = expect.stringMatching(`cluster of 3 nodes, but is Iggy ${version}. .*purged records.* Upgrade Iggy`);
  await expect(payloadsIn(logAt(iggy.url()))).rejects.toMatchObject({ problem: { detail, retryable: false } });
  expect(countOf(CODES.poll, iggy)).toBe(0);
});

it('refuses the list of nodes that a real cluster of 0.9.0-edge.5 sent', async () => {
  const nodes = Buffer.from(
    '0c000000696767792d636c757374657203000000060000006e6f64652d30090000003132372e302e302e31ba6d0000000000000000060000006e6f64652d31090000003132372e302e302e31bb6d0000000000000100060000006e6f64652d32090000003132372e302e302e31bc6d0000000000000100',
    'hex',
  );
  const iggy = await standInWith({ version: '0.9' }, OLD);
  iggy.onRequest = ({ code, body }) => (code === CODES.cluster && body.length === 0 ? nodes : undefined);
  await expect(payloadsIn(logAt(iggy.url()))).rejects.toThrow('is in a cluster of 3 nodes');
});
