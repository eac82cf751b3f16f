/** When the proxy's log advises replacing a broker's advertised address. */
import { expect, it } from 'vitest';
import { addressAdvice } from '../../../src/views/proxy/broker-failure.js';

const reached = { host: 'localhost', port: 19092 };
const advertised = { host: 'kafka-0', port: 9092 };
const addresses = [reached];
const failed = (code: string) => ({ error: Object.assign(new Error(code), { code }) });

it('advises connect_to for an address that only the cluster has named', () => {
  expect(addressAdvice(failed('ENOTFOUND'), advertised, { addresses })).toContain('connect_to=kafka-0:9092=HOST:PORT');
});

it("doesn't advise it for a configured or replaced address, or for a bad certificate", () => {
  const connectTo = [{ advertised, reached }];
  expect(addressAdvice(failed('ECONNREFUSED'), reached, { addresses })).toBe('');
  expect(addressAdvice(failed('ECONNREFUSED'), advertised, { addresses, connectTo })).toBe('');
  expect(addressAdvice(failed('DEPTH_ZERO_SELF_SIGNED_CERT'), advertised, { addresses })).toBe('');
});
