/**
 * A Kafka partition whose files are damaged, or caught in the middle of a change (docs/contract/logs.md §2, §4). The reader gets the
 * right records or is told why not.
 */
import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Refusal } from '../../../src/core/error-codes.js';
import { openSegmentSource } from '../../../src/engine/scan/segment-place.js';
import { FileFolder } from '../../../src/engine/source/files/file-folder.js';
import { listLog } from '../../../src/engine/source/files/kafka/list-log.js';
import { fileNameOf, offsetsNamed } from '../../../src/engine/source/files/segment-name.js';
import { Stores } from '../../../src/engine/source/files/store.js';
import { fileSeen } from '../../../src/engine/source/files/stored-file.js';
import { fuzzSample } from '../../support/fuzz-mode.js';
import { layOut } from '../../support/kafka/kafka-stores.js';
import { listed, listing, type ListOptions } from '../../support/segment/listed-partition.js';
import { problemFrom } from '../../support/refused.js';
import { newRunner, planOf, runPlan } from '../../support/scan/scan-harness.js';
import { filterText } from '../../support/scan/scan-requests.js';

const EVERYTHING = filterText({ expr: { not: { present: 'none' } }, fault_policy: 'pass', foreign_policy: 'pass' });
const TRANSACTIONS = 'transactions-open-at-end';

let store = '';
let folder = '';
let topic = '';
beforeEach(() => {
  store = realpathSync(mkdtempSync(join(tmpdir(), 'winnow-kafka-changing-')));
});
afterEach(() => rmSync(store, { recursive: true }));

const stores = () => new Stores({ data: { folder: store, layout: 'kafka' } });
const runner = newRunner({ openSegment: (...segment) => openSegmentSource(stores(), ...segment) });
const list = (options?: ListOptions) => listed(stores(), `data/${topic}/0`, options);
const pathOf = (offset: number, ending?: string) => join(folder, fileNameOf(offset, ending));

function use(fixture: string): void {
  ({ folder, topic } = layOut(store, fixture));
}

function writeCheckpoint(kind: 'replication' | 'log-start', offset: number): void {
  writeFileSync(join(store, `${kind}-offset-checkpoint`), `0\n1\n${topic} 0 ${offset}\n`);
}

/** The offsets that a scan delivers, and the code of what stopped it early. */
function scan(): { offsets: unknown; code: string | undefined } {
  const filters = [{ id: 'f', filter: EVERYTHING }];
  const request = { v: 1, source: { stream: 'data', topic }, partition_id: 0, store: 'data', filters };
  try {
    const result = runPlan([runner], planOf({ ...request, reply: 'offsets', count: 1000 }, { partition: list() }), {});
    if ('problem' in result) return { offsets: [], code: result.problem.code };
    return { offsets: result.pages[0]!.offsets, code: result.damage?.code };
  } catch (thrown) {
    if (thrown instanceof Refusal) return { offsets: [], code: thrown.code };
    throw thrown;
  }
}

/** Looks at the partition as it is now, with the `names` that its folder had a moment ago. */
function lookWith(names: readonly string[]) {
  const segments = offsetsNamed(names, 'log').flatMap((baseOffset) => {
    const stats = statSync(pathOf(baseOffset), { bigint: true, throwIfNoEntry: false });
    return stats === undefined ? [] : [{ baseOffset, ...fileSeen(stats) }];
  });
  const files = { folder: new FileFolder(folder, 'the partition', '/store'), names, segments };
  const above = new FileFolder(store, 'the store', '/store');
  const name = { stream: 'data', topic, partition: 0 };
  return listLog(files, above, name, { isolation: 'committed', offset: 0 }, {}, () => false).found!;
}

describe('aborted records stay hidden', () => {
  beforeEach(() => use(TRANSACTIONS));

  it('if their index was created after the folder was listed', () => {
    const names = readdirSync(folder).filter((name) => !name.endsWith('txnindex'));
    expect(lookWith(names).segments).toEqual(list().segments);
  });

  it.each([{ timestamp: 0 }, 'last'] as const)(
    'from a filter that starts at %j beside one that starts later',
    (start) => {
      expect(list({ starts: [{ offset: 44 }, start] }).segments.at(-1)!.aborted).toEqual(
        list().segments.at(-1)!.aborted,
      );
    },
  );

  it('while the broker rebuilds the index of the newest segment', () => {
    const { seen } = listing(stores(), `data/${topic}/0`);
    for (let length = statSync(pathOf(13, 'txnindex')).size - 17; length >= 0; length -= 17) {
      truncateSync(pathOf(13, 'txnindex'), length);
      expect(scan()).toEqual({ offsets: [], code: 'unavailable' });
      expect(problemFrom(() => list({ seen })).detail).toContain(fileNameOf(13, 'txnindex'));
    }
    expect(list({ isolation: 'uncommitted' }).log).toMatchObject({ visibleEnd: 49 });
  });

  it('while the broker rebuilds the index of an older segment', () => {
    const whole = scan();
    writeFileSync(pathOf(49), '');
    truncateSync(pathOf(13, 'index'), 0);
    expect(scan()).toEqual(whole);
    truncateSync(pathOf(13, 'index'), 1024);
    truncateSync(pathOf(13, 'txnindex'), 0);
    expect(scan()).toEqual({ offsets: [], code: 'unavailable' });
  });
});

describe('a hole in the log is never stepped over', () => {
  beforeEach(() => use('compacted'));

  it('while compaction swaps a segment', () => {
    const whole = scan();
    cpSync(pathOf(87), pathOf(87, 'log.cleaned'));
    expect(scan()).toEqual(whole);
    renameSync(pathOf(87, 'log.cleaned'), pathOf(87, 'log.swap'));
    for (const ending of ['log', 'index']) renameSync(pathOf(87, ending), pathOf(87, `${ending}.deleted`));
    expect(scan()).toEqual({ offsets: [], code: 'unavailable' });
    renameSync(pathOf(87, 'log.swap'), pathOf(87));
    expect(scan()).toEqual(whole);
  });

  it.each([fileNameOf(87), fileNameOf(109, 'txnindex')])('if %s vanishes after the folder was listed', (name) => {
    const names = readdirSync(folder);
    rmSync(join(folder, name));
    expect(problemFrom(() => lookWith(names))).toMatchObject({
      code: 'unavailable',
      detail: expect.stringContaining(name),
    });
  });

  it('if the listing missed a segment', () => {
    const names = readdirSync(folder).filter((name) => name !== fileNameOf(87));
    expect(problemFrom(() => lookWith(names)).code).toBe('unavailable');
  });

  it('if a segment is lost; readers behind it go on', () => {
    rmSync(pathOf(87));
    expect(problemFrom(list)).toMatchObject({
      code: 'source_corrupt',
      detail: expect.stringContaining(fileNameOf(87)),
    });
    expect(list({ starts: [{ offset: 109 }] }).segments).toHaveLength(1);
  });
});

describe('the start of the log', () => {
  beforeEach(() => use('none-two-segments'));

  it('is not taken for tiered storage while retention moves it', () => {
    renameSync(pathOf(0), pathOf(0, 'log.deleted'));
    expect(scan().code).toBe('unavailable');
    writeFileSync(join(folder, 'leader-epoch-checkpoint'), '0\n1\n0 12\n');
    expect(list().log).toMatchObject({ start: 12 });
  });

  it('is the first segment while the checkpoints of a new broker are still empty', () => {
    writeFileSync(join(store, 'log-start-offset-checkpoint'), '');
    writeFileSync(join(folder, 'leader-epoch-checkpoint'), '');
    expect(list().log).toMatchObject({ start: 0, visibleEnd: 24 });
    writeFileSync(join(store, 'replication-offset-checkpoint'), '');
    expect(list().log).toMatchObject({ start: 0, visibleEnd: 0 });
  });

  it('never lies behind its end', () => {
    writeCheckpoint('log-start', 500);
    expect(list().log).toMatchObject({ start: 0, visibleEnd: 24 });
  });

  it('is read from files with CRLF and a byte order mark, like the other facts', () => {
    writeCheckpoint('log-start', 3);
    writeCheckpoint('replication', 12);
    const { topicId } = list().log!;
    for (const name of [
      'partition.metadata',
      'leader-epoch-checkpoint',
      '../log-start-offset-checkpoint',
      '../replication-offset-checkpoint',
    ]) {
      const path = join(folder, name);
      writeFileSync(path, `\uFEFF${readFileSync(path, 'utf8').replaceAll('\n', '\r\n')}`);
    }
    expect(list().log).toMatchObject({ topicId, start: 3, visibleEnd: 12 });
  });
});

describe('damage in the newest segment, below the high watermark', () => {
  it('is reported after the records before it', () => {
    use('leader-epochs');
    const bytes = readFileSync(pathOf(0));
    bytes[bytes.length - 1]! ^= 1;
    writeFileSync(pathOf(0), bytes);
    writeCheckpoint('replication', 10);
    const { offsets, code } = scan();
    expect(code).toBeUndefined();
    writeCheckpoint('replication', 12);
    expect(scan()).toEqual({ offsets, code: 'source_corrupt' });
  });

  it.each(['torn-tail', 'preallocated-active'])(
    'is only suspected in %s: the checkpoint may be of an earlier topic',
    (fixture) => {
      use(fixture);
      writeCheckpoint('replication', 500);
      expect(problemFrom(list)).toMatchObject({
        code: 'unavailable',
        detail: expect.stringContaining('watermark is 500'),
      });
    },
  );

  it.each([
    ['leader-epochs', 0, 12],
    [TRANSACTIONS, 13, 49],
  ])('never passes for the end of %s, whichever field of a header has changed', (fixture, segment, highWatermark) => {
    use(fixture);
    writeCheckpoint('replication', highWatermark);
    const right = String(scan().offsets);
    const whole = readFileSync(pathOf(segment));
    const silent: string[] = [];
    for (let batch = 0; batch < whole.length; batch += 12 + whole.readInt32BE(batch + 8)) {
      // Offset, length, magic, checksum, attributes, last offset, producer, count, and a marker's type.
      for (const at of fuzzSample([3, 7, 9, 10, 11, 16, 17, 22, 24, 26, 50, 60, 69], 6)) {
        for (const bit of [0x01, 0x10]) {
          const bytes = Buffer.from(whole);
          bytes[batch + at]! ^= bit;
          writeFileSync(pathOf(segment), bytes);
          const { offsets, code } = scan();
          if (code === undefined && String(offsets) !== right) silent.push(`${batch}+${at}^${bit}`);
        }
      }
    }
    expect(silent.join(' ')).toBe('');
  });
});
