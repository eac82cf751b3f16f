/** A Fetch whose client has gone must not hold its connection to the broker for the rest of its wait. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { Arrivals } from '../../../../src/views/proxy/arrivals.js';
import { Relay } from '../../../../src/views/proxy/relay.js';
import { until } from '../relay/stage.js';
import { SLEEPING, Stage } from './stage.js';

const stage = new Stage();

it('a Fetch ends if its client leaves while new connections are let in', async () => {
  onTestFinished(() => void vi.restoreAllMocks());
  const [arrivals, fetches] = [vi.spyOn(Arrivals.prototype, 'note'), vi.spyOn(Relay.prototype, 'fetch')];
  const [reader] = await stage.base().follow('a');
  const [relay] = fetches.mock.contexts;
  arrivals.mock.contexts[0].pause = new Promise((resolve) => relay.client.socket.once('close', resolve));
  const reply = reader.poll(SLEEPING).catch(() => undefined);
  await until(() => expect(relay.request).toBeDefined());
  await reader.disconnect();
  await reply;
  await until(() => expect(relay.disconnected.signal.aborted).toBe(true));
});
