/** Cut and changed replies give an error that names the place, or the right records. */
import { describe, expect, it } from 'vitest';
import { BodyReader } from '../../../src/connectors/iggy/messages.js';
import { poll } from '../../../src/connectors/iggy/poll.js';
import { FUZZ_SUITE, fuzzSample, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import {
  chunksOf,
  logAt,
  NEVER,
  numbered,
  payloadsOf,
  recordsOf,
  standInWith,
  TOPIC,
} from '../../support/iggy/reading.js';
import { IGGY_VERSIONS } from '../../support/iggy/stand-in.js';
import { StoredPartition } from '../../support/iggy/stored-partition.js';
import { Seeded } from '../../support/random/seeded.js';

function changed(bytes: Uint8Array, at: number, mask: number): Buffer {
  const copy = Buffer.from(bytes);
  copy[at]! ^= mask;
  return copy;
}

describe.each(IGGY_VERSIONS)('a broken reply of Iggy %s', FUZZ_SUITE, (version) => {
  it('gives the right records or names a byte, wherever a poll is cut or changed', () => {
    const stored = new StoredPartition(version, 0);
    stored.append(['a', { payload: 'b', headers: [{ key: 'k', value: { kind: 'u8', value: 7 } }] }]);
    stored.append(numbered(3));
    const body = stored.poll(1, 3);
    const outcomeOf = (bytes: Uint8Array): unknown => {
      const command = poll({ ...TOPIC, partition: 0 }, { offset: 1 }, 3, Infinity);
      try {
        const fields = new BodyReader(Buffer.from(bytes) as BodyReader['bytes'], bytes.length, command.what);
        const { current, whole } = command.read(fields, version)!;
        // Records past the end that the reply tells aren't taken.
        return whole === undefined && current < 3 ? 'the end at byte 4 is too low' : recordsOf(whole!.bytes);
      } catch (thrown) {
        return (thrown as Error).message;
      }
    };
    const right = outcomeOf(body);
    expect(right).toMatchObject([{ payload: 'b' }, { payload: 'r0' }, { payload: 'r1' }]);
    // A higher base offset in the second batch looks like a gap. The reply ends there, and the next poll gets the rest.
    const baseOffsetAt = version === '0.8' ? undefined : stored.poll(1, 1).length + 8;
    for (const at of fuzzSample(body.keys(), 7)) {
      const records = at === baseOffsetAt ? [expect.objectContaining({ payload: 'b' })] : right;
      expect(outcomeOf(body.subarray(0, at))).toMatch(/partition 0 of topic fleet\/changes from offset 1: at byte \d+/);
      for (const mask of [1, 2, 128, 255]) {
        const outcome = outcomeOf(changed(body, at, mask));
        expect(outcome, `byte ${at} ^ ${mask}`).toEqual(
          typeof outcome === 'string' ? expect.stringMatching(/at byte \d+/) : records,
        );
      }
    }
  });

  it('gives the right records if a poll tells too low an end', async () => {
    const iggy = await standInWith({ version }, numbered(5));
    const partition = await logAt(iggy.url()).open(TOPIC, 0, NEVER);
    iggy.onRequest = () => {
      iggy.onRequest = undefined;
      return changed(iggy.partition('fleet', 'changes').poll(0, 5), 4, 5);
    };
    expect(payloadsOf(await chunksOf(partition))).toEqual(numbered(5));
  });

  it('never shortens a scan, whichever reply of a conversation it is', async () => {
    const iggy = await standInWith({ version }, numbered(24));
    const random = new Seeded(fuzzSeed(31));
    for (let round = 0; round < fuzzScale(200, 2000); round += 1) {
      let untilBroken = random.below(9);
      iggy.onReply = (reply) => {
        if (untilBroken-- !== 0) return reply;
        // Most lengths and counts are near the start of the body.
        const start = version !== '0.8' && random.chance(0.5) ? Math.min(256, reply.length - 1) : 0;
        const at = start + random.below(Math.min(reply.length - start, random.pick([24, Infinity])));
        return random.chance(0.3) ? reply.subarray(0, at) : changed(reply, at, 1 << random.below(8));
      };
      const log = logAt(iggy.url());
      const read = async (): Promise<string[]> => payloadsOf(await chunksOf(await log.open(TOPIC, 0, NEVER)));
      const outcome = await read().catch((thrown: Error) => thrown.message);
      await log.close();
      const named = expect.stringMatching(/^Broker main |partition 0 of topic fleet\/changes|at byte \d+$/);
      expect(outcome, `round ${round}`).toEqual(typeof outcome === 'string' ? named : numbered(24));
    }
  });
});
