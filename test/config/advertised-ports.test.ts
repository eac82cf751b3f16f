/** The setting `kafka.advertised_ports`. */
import { expect, it } from 'vitest';
import { loadConfig } from '../../src/config/load.js';

const FILE = '[kafka]\nlisten = "127.0.0.1:9192"\nbroker = "127.0.0.1:9092"\nports = ["1=9193"]';

it.each([
  ['30092', 'expected BOUND_PORT=ADVERTISED_PORT'],
  ['9192=65536', 'expected BOUND_PORT=ADVERTISED_PORT'],
  ['30092=9192', 'must begin with a port of kafka.listen or kafka.ports'],
  ['9192=30092,9192=30093', 'named twice'],
  ['9192=9193', 'advertised as the same one'],
  ['9192=9092', "the listener's own address"],
])('refuses %s', (ports, fault) => {
  expect(() => loadConfig(FILE, { WINNOW_KAFKA_ADVERTISED_PORTS: ports })).toThrow(fault);
});
