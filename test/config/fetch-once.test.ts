/** When the proxy fetches with its own login. */
import { expect, it } from 'vitest';
import { loadConfig } from '../../src/config/load.js';

const SASL = 'kafka://winnow:secret@broker?sasl=plain';

function proxyOf(broker: string, toml = '', env: Record<string, string> = {}) {
  return loadConfig(`brokers.main = "${SASL}"\n[kafka]\nlisten = "127.0.0.1:0"\nbroker = "${broker}"\n${toml}`, env)
    .kafka!;
}

it.each([
  ['broker:9092', true],
  ['kafkas://broker?cert=/cert.pem&key=/key.pem', true],
  [SASL, false],
  ['kafka://broker?sasl=oauthbearer&token_file=/token', false],
  ['main', false],
])('fetches once by default only without a SASL login: %s', (broker, expected) => {
  expect(proxyOf(broker).fetch_once).toBe(expected);
  expect(proxyOf(broker, 'fetch_once = "auto"').fetch_once).toBe(expected);
});

it('follows the file or a variable, whatever the login', () => {
  expect(proxyOf(SASL, 'fetch_once = true').fetch_once).toBe(true);
  expect(proxyOf('broker:9092', 'fetch_once = false').fetch_once).toBe(false);
  expect(proxyOf(SASL, 'fetch_once = false', { WINNOW_KAFKA_FETCH_ONCE: 'true' }).fetch_once).toBe(true);
  expect(proxyOf('broker:9092', '', { WINNOW_KAFKA_FETCH_ONCE: 'false' }).fetch_once).toBe(false);
});

it('tells an interval that is set from the default', () => {
  const lines = ['', 'tail_interval = "auto"', 'tail_interval = "20ms"'];
  expect(lines.map((line) => proxyOf(SASL, line).tail_interval)).toEqual(['auto', 'auto', 20]);
  expect(proxyOf(SASL, '', { WINNOW_KAFKA_TAIL_INTERVAL: '20ms' }).tail_interval).toBe(20);
});

it('takes an interval of 0, and refuses values beyond the bounds', () => {
  expect(proxyOf(SASL, 'tail_interval = "0ms"')).toMatchObject({ tail_interval: 0, cache_max: 64 * 1024 * 1024 });
  expect(() => proxyOf(SASL, 'fetch_once = "yes"\ntail_interval = "2s"\ncache_max = "1 KiB"')).toThrow(
    /fetch_once: expected one of auto, true, false, given "yes".*tail_interval: must be.*cache_max: must be/,
  );
});

it('kafka.quota is auto, none or a size, and a wrong one is told of the words', () => {
  const lines = ['', 'quota = "none"', 'quota = "10 MiB"', 'quota = 2000000'];
  expect(lines.map((line) => proxyOf(SASL, line).quota)).toEqual(['auto', 'none', 10 * 2 ** 20, 2e6]);
  expect(proxyOf(SASL, '', { WINNOW_KAFKA_QUOTA: 'none' }).quota).toBe('none');
  for (const wrong of ['0', '"off"', '"10 MB/s"'])
    expect(() => proxyOf(SASL, `quota = ${wrong}`)).toThrow(/kafka\.quota: .*may also be "auto" or "none"/);
});
