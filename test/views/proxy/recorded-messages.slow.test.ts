/**
 * Every message that the proxy changes, in every version. `sent` has random values and unknown tags, laid out by
 * Kafka's definitions. `passed` is what release 0.2.0 made of it, with code that was written by hand for each message.
 */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { ApiName } from '../../../src/connectors/kafka/protocol/apis.js';
import { rewriteReply } from '../../../src/views/proxy/handling.js';
import type { ClusterView } from '../../../src/views/proxy/replies.js';
import { fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { Seeded } from '../../support/random/seeded.js';
import { REWRITES } from './fetch/rewrites.js';

const RECORDED = Object.entries<{ sent: string; passed: string }>(
  JSON.parse(readFileSync(new URL('recorded-messages.json', import.meta.url), 'utf8')),
);
const VIEW: ClusterView = {
  advertised: async (_, { port }) => ({ host: 'listener', port: (port & 0xfff) + 1 }),
  noteTopic() {},
};

async function passOn(label: string, body: Buffer): Promise<string> {
  const [message, version] = [label.split(' ')[0]!, Number(label.split(' ')[1])];
  const name = message.replace('Response', '') as ApiName;
  const parts = REWRITES[message]?.(body, version) ?? (await rewriteReply({ name, version }, body, VIEW));
  return Buffer.concat(parts).toString('hex');
}

describe('a recorded message', () => {
  it('is passed on with the same bytes as ever', async () => {
    expect(RECORDED).toHaveLength(70);
    for (const [label, { sent, passed }] of RECORDED) {
      expect(await passOn(label, Buffer.from(sent, 'hex')), label).toBe(passed);
    }
  });

  it('is passed on or refused if it is damaged, and nothing else is thrown', async () => {
    const random = new Seeded(fuzzSeed(24));
    const outcomes = new Set<string>();
    for (let round = fuzzScale(40_000, 1_000_000); round > 0; round -= 1) {
      const [label, { sent }] = random.pick(RECORDED);
      const body = Buffer.from(sent, 'hex');
      const at = random.below(body.length);
      body.fill(random.pick([0, 0x7f, 0x80, 0xff, random.below(256)]), at, Math.min(at + random.below(6), body.length));
      const outcome = await passOn(label, random.chance(0.2) ? body.subarray(0, at) : body).then(
        () => 'passed',
        (thrown: Error) => (/^(BrokenMessage|ConnectionFault)$/.test(thrown.name) ? 'refused' : `${label}: ${thrown}`),
      );
      outcomes.add(outcome);
    }
    expect(outcomes).toEqual(new Set(['passed', 'refused']));
  });
});
