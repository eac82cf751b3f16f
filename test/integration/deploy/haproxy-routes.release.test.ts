/**
 * Where a real HAProxy sends each connection, with the files of config/deploy/haproxy/ and with the chart's. The
 * replicas are mocks that answer with their number, and have a real `Handover`.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer, isIPv6, type Server, type Socket } from 'node:net';
import { connect as connectTls, createServer as createTlsServer, type TLSSocket } from 'node:tls';
import { describe, expect, it, onTestFinished } from 'vitest';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import { type BalancerCheck, readBalancerCheck } from '../../../src/core/balancer-check.js';
import { Handover } from '../../../src/views/proxy/handover.js';
import { makeIdentity } from '../../support/certificates.js';
import { freePorts } from '../../support/free-ports.js';
import { find, type Manifest, render, TLS_VALUES } from './chart.js';
import { checkConfig, type Haproxy, REPLICA_HOSTS, shippedConfig, startHaproxy } from './haproxy.js';
import { Host, statusOf } from './host.js';

const NODES = [0, 1, 2, 3, 4, 5];

interface Ports {
  readonly http: number;
  readonly listener: number;
  /** The proxy's, and then one for each broker. */
  readonly all: readonly number[];
}

interface Way {
  readonly name: string;
  readonly hasNames: boolean;
  /** Returns HAProxy, and its port for `bootstrap.servers`. */
  start(ports: Ports): Promise<[Haproxy, number]>;
}

async function chartConfig(changes: object): Promise<string> {
  const objects = await render({ haproxy: { enabled: true }, ...changes });
  const config: string = find(objects, 'ConfigMap', 'winnow-haproxy').data['haproxy.cfg'];
  // Each replica's Service gets an address on loopback, as it would get one from the cluster's DNS.
  return objects
    .filter(({ kind, spec }) => kind === 'Service' && 'statefulset.kubernetes.io/pod-name' in spec.selector)
    .reduce(
      (text: string, { metadata }: Manifest, at) => text.replaceAll(` ${metadata.name}`, ` 127.0.0.${2 + at}`),
      config,
    );
}

async function startChart(values: Manifest, { http, listener }: Ports, podIp: string): Promise<[Haproxy, number]> {
  const config = await chartConfig({ ...values, replicas: 3, listener: { ...values.listener, port: listener } });
  const haproxy = await startHaproxy(config.replaceAll(/\b7373\b/g, String(http)), { POD_IP: podIp }, listener);
  expect(await statusOf(`http://${isIPv6(podIp) ? `[${podIp}]` : podIp}:${http}/livez`)).toBe(200);
  const socket = connect(listener, podIp);
  await once(socket, 'connect');
  socket.destroy();
  return [haproxy, listener];
}

const WAYS: Way[] = [
  {
    name: 'ports.cfg',
    hasNames: false,
    async start({ http, listener, all }) {
      const variables = { HTTP_PORT: String(http), KAFKA_PORTS: `${listener}-${all.at(-1)}` };
      return [await startHaproxy(shippedConfig('replicas.cfg', 'ports.cfg'), variables, listener), listener];
    },
  },
  {
    name: 'server-names.cfg, on another port than the listener',
    hasNames: true,
    async start({ http, listener }) {
      const [port] = await freePorts(1);
      const variables = { HTTP_PORT: String(http), TLS_PORT: String(port), LISTENER_PORT: String(listener) };
      return [await startHaproxy(shippedConfig('replicas.cfg', 'server-names.cfg'), variables, port!), port!];
    },
  },
  {
    name: 'the chart with brokerPorts',
    hasNames: false,
    start: (ports) => startChart({ listener: { brokerPorts: { ...ports.all.slice(1) } } }, ports, '127.0.0.9'),
  },
  {
    name: 'the chart with serverNames, in a pod with IPv6',
    hasNames: true,
    start: (ports) => startChart(TLS_VALUES, ports, '::1'),
  },
];

interface Replica {
  /** What it answers to a check. */
  status: number;
  check?: BalancerCheck;
}

async function startReplicas({ http, all }: Ports, hasNames: boolean): Promise<Replica[]> {
  const replicas = REPLICA_HOSTS.map((): Replica => ({ status: 200 }));
  const pem = readFileSync(makeIdentity(new Host().root, 'proxy').both);
  const listen = async (server: Server, port: number, host: string): Promise<void> => {
    onTestFinished(() => void server.close());
    await once(server.listen(port, host), 'listening');
  };
  for (const [at, host] of REPLICA_HOSTS.entries()) {
    const handover = new Handover({ handover_time: 30_000, behind_balancer: false, connection_age: 0 }, PROCESS_CLOCK);
    const checks = createHttpServer(({ url, headers, socket }, reply) => {
      const replica = replicas[at]!;
      replica.check = readBalancerCheck(headers)!;
      handover.noteCheck(socket.remoteAddress!, replica.check);
      reply.writeHead(url === '/readyz' ? replica.status : 503).end();
    });
    await listen(checks, http, host);
    const answer = (socket: Socket): void => {
      const broker = hasNames ? /^broker-(\d+)/i.exec(String((socket as TLSSocket).servername))?.[1] : socket.localPort;
      const connection = { needsOneReplica: false, drain: () => socket.destroy() };
      socket.on('close', handover.add(connection, socket.remoteAddress!, Number(broker ?? 0)));
      socket.on('error', () => {}).on('data', () => socket.write(String(at)));
    };
    if (hasNames) await listen(createTlsServer({ key: pem, cert: pem }, answer), all[0]!, host);
    else for (const port of all) await listen(createServer(answer), port, host);
  }
  return replicas;
}

/** Returns the number of the replica at the other end. */
async function replicaOf(socket: Socket): Promise<number> {
  socket.write('?');
  return Number(String((await once(socket, 'data'))[0]));
}

function open(port: number, servername?: string): Socket {
  const address = { host: '127.0.0.1', port };
  const socket =
    servername === undefined ? connect(address) : connectTls({ ...address, servername, rejectUnauthorized: false });
  onTestFinished(() => void socket.destroy());
  return socket.on('error', () => {}).resume();
}

describe.each(WAYS)('HAProxy with $name', ({ hasNames, start }) => {
  it('gives each broker one replica, one stand-in while that is not ready, and then takes it back', async () => {
    const [http, listener] = (await freePorts(2)) as [number, number];
    const ports = { http, listener, all: [listener, ...NODES.map((node) => listener + 1 + node)] };
    const replicas = await startReplicas(ports, hasNames);
    const [haproxy, port] = await start(ports);
    const openAll = (): Socket[] =>
      NODES.map((node) => (hasNames ? open(port, `broker-${node}.winnow.example`) : open(port + 1 + node)));
    const routesOf = (sockets: Socket[]): Promise<number[]> => Promise.all(sockets.map(replicaOf));

    const first = NODES.map((node) => (hasNames ? node : port + 1 + node) % 3);
    const before = openAll();
    expect([await routesOf(before), await routesOf(openAll())]).toEqual([first, first]);
    if (hasNames) {
      const others = ['BROKER-4.winnow.example', 'kafka.winnow.example', 'broker--1.winnow.example', ''];
      expect(await routesOf(others.map((name) => open(port, name)))).toEqual([1, 0, 0, 0]);
    } else {
      expect(await replicaOf(open(port))).toBe(port % 3);
    }

    const isMoved = first.map((replica) => replica === 1);
    // A replica that stops keeps its connections, gets no new ones, and is told so.
    await expect.poll(() => replicas[1]!.check?.isChosen, { timeout: 30_000 }).toBe(true);
    replicas[1]!.status = 404;
    await expect
      .poll(() => replicas[1]!.check, { timeout: 30_000 })
      .toEqual({ replica: 1, replicas: 3, ready: 2, isChosen: false });
    expect(await routesOf(before)).toEqual(first);
    expect(await routesOf(openAll())).not.toContain(1);

    replicas[1]!.status = 503;
    await haproxy.expectReplica(1, 'DOWN');
    await expect.poll(() => before.map(({ closed }) => closed), { timeout: 30_000 }).toEqual(isMoved);
    const during = openAll();
    const standIns = await routesOf(during);
    expect(await routesOf(openAll())).toEqual(standIns);
    expect(standIns.filter((_, node) => isMoved[node]).toSorted()).toEqual([0, 2]);
    expect(standIns.filter((_, node) => !isMoved[node])).toEqual(first.filter((replica) => replica !== 1));

    replicas[1]!.status = 200;
    await haproxy.expectReplica(1, 'UP');
    await expect.poll(() => during.map(({ closed }) => closed), { timeout: 30_000 }).toEqual(isMoved);
    expect(await routesOf(openAll())).toEqual(first);
  });
});

it.each(['ports.cfg', 'server-names.cfg'])('HAProxy accepts %s as it is shipped', async (name) => {
  await expect(checkConfig(shippedConfig('replicas.cfg', name))).resolves.toBeDefined();
});

it.each([0, 1, 2, 8])("HAProxy accepts the chart's configuration for %i replicas", async (replicas) => {
  await expect(checkConfig(await chartConfig({ replicas }), { POD_IP: '::1' })).resolves.toBeDefined();
});
