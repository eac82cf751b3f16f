/**
 * The unit, with the files of docs/operating/deploy.md. No systemd runs: the test runs the unit's commands, without a
 * sandbox.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { loadConfig } from '../../../src/config/load.js';
import { SHUTDOWN_GRACE_MS } from '../../../src/core/limits/service-limits.js';
import { read } from '../../docs/pages.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';
import { blockWith, DEPLOY, Host, run, serve, statusOf } from './host.js';

const UNIT = read('config/deploy/winnow.service').replaceAll('%n', 'winnow.service');

function valuesOf(key: string): string[] {
  return [...UNIT.matchAll(new RegExp(`^${key}=(.*)$`, 'gm'))].map(([, value]) => value!);
}

it('passes systemd-analyze verify without a warning', async () => {
  // A misspelt key is only a warning, on standard error.
  const said = await run(['sh', '-c', 'systemd-analyze verify "$0" 2>&1', join(DEPLOY, 'winnow.service')]);
  expect(said).not.toContain('winnow.service');
});

it('gives the service time to stop', () => {
  const { kafka } = loadConfig('[kafka]\nlisten = "127.0.0.1:9192"\nbroker = "127.0.0.1:9092"', {});
  expect(Number(valuesOf('TimeoutStopSec')[0])).toBeGreaterThan((kafka!.handover_time + SHUTDOWN_GRACE_MS) / 1000);
});

it('starts a service, reloads its keys and stops it', async () => {
  const host = new Host();
  await host.makeKeys();
  const [prometheus, operator] = host.read('auth_keys').split('\n');
  const settings = host.local(blockWith('keys = []'));
  const allow = (key: string): void => host.write('/etc/winnow/winnow.toml', settings.replace('[]', `["${key}"]`));
  allow(operator!);
  host.write('/etc/winnow/continuation-keys', host.read('continuation_keys'));

  mkdirSync(host.path(`/var/lib/${valuesOf('StateDirectory')[0]}`), { recursive: true });
  for (const [name, file] of valuesOf('LoadCredential').map((value) => value.split(':')))
    host.write(`/run/credentials/winnow.service/${name}`, host.read(file!), 0o400);
  const variables = valuesOf('Environment')
    .map((value) => value.split('='))
    .map(([name, value]) => [name, host.local(value!)]);
  const { address, process, stop } = await serve(valuesOf('ExecStart')[0]!.split(' '), {
    ...host.withWinnow({ ...Object.fromEntries(variables), ...TEST_SETTINGS }),
    cwd: host.path(valuesOf('WorkingDirectory')[0]!),
  });
  expect(await statusOf(`${address}/v1/filters`, host.read('operator.key'))).toBe(200);

  allow(prometheus!);
  await run(valuesOf('ExecReload')[0]!.replace('$MAINPID', String(process.pid)).split(' '));
  await expect.poll(() => statusOf(`${address}/metrics`, host.read('prometheus.key')), { timeout: 60_000 }).toBe(200);
  expect(await statusOf(`${address}/v1/filters`, host.read('operator.key'))).toBe(401);
  expect(await stop()).toBe(0);
});
