/** A real client reaches the listener through relays that have other ports, as behind a NodePort. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { startDelayingRelay } from '../../support/delaying-relay.js';
import { Scene } from './scene.js';

it('a group is told the mapped ports, and reads a view through them', { timeout: 300_000 }, async () => {
  const scene = await Scene.start({});
  onTestFinished(() => scene.stop());
  const relays = await Promise.all(scene.ports.map((port) => startDelayingRelay({ port })));
  onTestFinished(() => relays.forEach((relay) => relay.stop()));
  await scene.listen({
    WINNOW_KAFKA_ADVERTISED_PORTS: relays.map(({ port }, at) => `${scene.ports[at]}=${port}`).join(),
  });
  const base = await scene.topic();
  const view = await scene.view(base);
  await scene.write(base, '.x.x');

  const reading = ['-G', view.name, '-X', 'auto.offset.reset=earliest', '-c', '2', '-f', '%o ', view.name];
  const { stdout, stderr } = await promisify(execFile)(
    'kcat',
    ['-b', `127.0.0.1:${relays[0]!.port}`, '-d', 'broker', ...reading],
    { timeout: 120_000 },
  );
  expect(stdout).toBe('1 3 ');
  const dialled = [...stderr.matchAll(/Connecting to ipv4#127\.0\.0\.1:(\d+)/g)].map(([, port]) => Number(port));
  expect(new Set(dialled)).toEqual(new Set([relays[0]!.port, relays[1]!.port]));
});
