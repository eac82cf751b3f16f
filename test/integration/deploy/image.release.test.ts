/**
 * Builds the image, and runs it with the files and variables of the chart's pod. The pod gets a network namespace with
 * only a loopback interface, so it can listen on the chart's own address and port without being reachable from outside.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import { scanBody } from '../../support/http-service.js';
import { endingWithUs } from '../../support/installed.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';
import { Container } from './buildah.js';
import { type Manifest, render, SQLITE_VALUES } from './chart.js';
import { type Command, Host, run, serve } from './host.js';
import { mountPodForContainer, podOf } from './pod.js';

/** Long enough for a slow registry and a build. */
const BUILD_MS_MAX = 600_000;

/** Makes a network namespace that lasts until the test ends. Returns a function that moves a command into it. */
async function startNetwork(): Promise<(command: Command) => Command> {
  const isRoot = process.getuid!() === 0;
  const script = 'PATH=$PATH:/usr/sbin ip link set lo up && echo $$ && exec cat';
  // Without root, only a user namespace may have its own network. Buildah's one also maps the image's user.
  const unshare = [
    ...(isRoot ? [] : ['buildah', '--storage-driver=vfs', 'unshare']),
    'unshare',
    '--net',
    'sh',
    '-c',
    script,
  ];
  const holder = spawn(...endingWithUs('KILL', unshare[0]!, unshare.slice(1)), { stdio: ['pipe', 'pipe', 'inherit'] });
  onTestFinished(() => void holder.stdin.end());
  const [pid] = await Promise.race([once(holder.stdout, 'data'), once(holder, 'close').then(() => [undefined])]);
  if (pid === undefined) throw new Error('This test needs a network namespace, and `unshare --net` failed.');
  return (command) => ['nsenter', `--target=${parseInt(pid)}`, '--net', ...(isRoot ? [] : ['--user']), ...command];
}

it("builds an image that serves IPv4 and IPv6 with the chart's settings", { timeout: BUILD_MS_MAX }, async () => {
  const container = await Container.build();
  const { Entrypoint, Cmd, User, Healthcheck } = await container.config();
  expect([...Entrypoint, ...Cmd]).toEqual(['winnow', 'serve']);
  expect(User).toMatch(/^[1-9]\d*:[1-9]\d*$/);
  const inImage = (...command: string[]): Promise<string> => run(container.command(command));
  const packages = await inImage('sh', '-c', 'cd /opt/winnow/node_modules && echo *');
  expect(packages.trim().split(' ')).toContain('pg');
  expect(packages.trim().split(' ')).not.toContain('typescript');
  expect(await inImage('find', '/opt/winnow', '-writable')).toBe('');
  expect(await inImage('find', '/var/lib/winnow', '-writable')).toBe('/var/lib/winnow\n');
  // Without keys, the image refuses to listen on all addresses.
  await expect(inImage(...Entrypoint, 'config', 'check')).rejects.toThrow('is not loopback');

  const host = new Host();
  await host.makeKeys();
  const settings = { ...SQLITE_VALUES.settings, kafka: null };
  const objects = await render({ ...SQLITE_VALUES, settings, listener: { brokerPorts: null } });
  const secret = { auth_keys: host.read('auth_keys'), continuation_keys: host.read('continuation_keys') };
  const { variables, volumes: allVolumes } = mountPodForContainer(host, objects, secret);
  // The image's own VOLUME stands in for the pod's, because Buildah doesn't reliably mount a folder over it.
  const { '/var/lib/winnow': _data, ...volumes } = allVolumes;
  const [pod] = podOf(objects).spec.containers;
  const { WINNOW_HTTP_PORT: _port, WINNOW_POOL_WORKERS: _workers, ...longTimers } = TEST_SETTINGS;
  const inNetwork = await startNetwork();
  const inPod = (command: Command): Command =>
    inNetwork(container.command(command, { ...longTimers, ...variables }, volumes));
  const checkHealth = (): Promise<string> => run(inPod(Healthcheck.Test.slice(1)));
  await expect(checkHealth()).rejects.toMatchObject({ code: 1 });

  // Buildah doesn't pass SIGTERM on, so the service's process notes its own id.
  const notingPid = ['sh', '-c', 'echo $$ > /var/lib/winnow/pid && exec "$@"', 'sh'];
  const service = await serve(inPod([...notingPid, ...Entrypoint, ...pod.args]), {});
  const pid = parseInt(await inImage('sh', '-c', 'read pid < /var/lib/winnow/pid && echo $pid'));
  const terminate = (): void => void process.kill(pid);
  onTestFinished(() => (service.process.exitCode === null ? terminate() : undefined));
  await expect.poll(checkHealth, { timeout: 60_000 }).toBe('');

  const curl = (...flags: string[]): Promise<string> =>
    run(inNetwork(['curl', '-sSg', '--fail-with-body', '--noproxy', '*', ...flags]));
  const key = ['-H', `authorization: Bearer ${host.read('operator.key')}`];
  const scan = scanBody({ reply: 'offsets', filters: [{ id: 'f', dialect: 'cel', filter_text: 'a == 2' }] });
  for (const ip of ['127.0.0.1', '[::1]']) {
    const addressOf = (name: string): string =>
      `http://${ip}:${pod.ports.find((port: Manifest) => port.name === name).containerPort}`;
    for (const { httpGet } of [pod.startupProbe, pod.livenessProbe, pod.readinessProbe])
      await curl(addressOf(httpGet.port) + httpGet.path);
    const address = addressOf('http');
    await curl(`${address}/docs`);
    await curl(...key, `${address}/v1/filters`);
    const page = await curl(...key, '-H', 'content-type: application/json', '-d', scan, `${address}/v1/scan`);
    expect(JSON.parse(page)).toMatchObject({ offsets: [2] });
  }
  expect(await inImage('find', '/var/lib/winnow/catalog.db', '-printf', '%U:%G')).toBe(User);

  const closed = once(service.process, 'close');
  terminate();
  expect((await closed)[0]).toBe(0);
});
