/** Finding the record by which a reader knows its log. */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { identityOfStamp } from '../../../src/core/log-identity.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { fileNameOf } from '../../../src/engine/source/files/segment-name.js';
import { Stores } from '../../../src/engine/source/files/store.js';
import { encodeBatch } from '../../support/segment/iggy-writer.js';
import { listing } from '../../support/segment/listed-partition.js';

const root = realpathSync(mkdtempSync(join(tmpdir(), 'winnow-stamps-')));
afterAll(() => rmSync(root, { recursive: true }));

const runs = Array.from({ length: 30 }, (_run, run) =>
  Array.from({ length: 100 }, (_, at) => ({
    offset: run * 100 + at,
    id: BigInt(at),
    timestamp: 1_700_000_000_000_000n,
    originTimestamp: 1_700_000_000_000_000n,
    payload: Buffer.from('{}'),
  })),
);

describe.each([
  ['frames', encodeIggySegment(runs.flat())],
  ['batches', Buffer.concat(runs.map((records) => encodeBatch({ records })))],
])('in a file of %s, a record', (topic, bytes) => {
  mkdirSync(join(root, 's', topic, '0'), { recursive: true });
  writeFileSync(join(root, 's', topic, '0', fileNameOf(0)), bytes);
  const find = (log_identity: string | null) => {
    const options = { starts: [{ offset: 2951 }], stored: [{ offset: 2950, log_identity }], stepMs: 20 };
    const { partition, turns } = listing(new Stores({ data: { folder: root } }), `s/${topic}/0`, options);
    return { turns, stamp: partition.stamped!.stamps[0]!, startsAt: partition.segments[0]!.startsAt };
  };

  it('is searched for in several turns once, and from then on read where it was', () => {
    const { turns, stamp } = find(null);
    expect(turns).toBeGreaterThan(5);
    expect(stamp).toMatchObject({ offset: 2950, fingerprint: 50 });
    expect(find(identityOfStamp(stamp))).toEqual({ turns: 1, stamp, startsAt: stamp.position });
  });

  it.each([0, 7, 1e12])('is found although its identity says byte %d', (position) => {
    const { stamp } = find(null);
    expect(find(identityOfStamp({ ...stamp, position })).stamp).toEqual(stamp);
  });
});
