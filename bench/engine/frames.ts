/**
 * In-process passes over stored frames: cursor and program, no pages, no threads, no network. End-to-end figures are
 * measured against them.
 */
import { CURSOR_FRAME } from '../../src/engine/source/cursor-status.js';
import type { AnyFilter } from '../../test/support/datasets/other-languages.js';
import { Checksum, type Engine, type Side } from '../support/harness.js';
import { kernelOf, programOf } from './programs.js';
import { READ_BUFFER_BYTES } from '../../src/core/limits/limits.js';
import { SELECTED, verdictOf } from '../../src/core/record/verdict.js';
import { createReader } from '../../src/engine/segment/formats.js';
import { startMark, WHOLE_SEGMENT } from '../../src/engine/source/cursor-place.js';
import { FrameCursor } from '../../src/engine/source/frame-cursor.js';
import { inlineSource } from '../../src/engine/source/inline.js';
import { ReadBuffer } from '../../src/engine/source/read-buffer.js';
import { NO_HEAD } from '../../test/support/segment/no-head.js';

const READER = { verifyChecksums: false, partitionId: 0, baseOffset: 0, sealed: true };

/**
 * Passes over an `iggy` segment in memory with a program of some filters, as the scan loop does. The checksum is of
 * what each of them selects.
 */
export function framesSide(engine: Engine, name: string, segment: Uint8Array, ...filters: readonly AnyFilter[]): Side {
  return verdictsSide(engine, name, segment, filters, filters.length);
}

/** Like `framesSide`, but only the first `summed` filters count in the checksum. */
export function verdictsSide(
  engine: Engine,
  name: string,
  segment: Uint8Array,
  filters: readonly AnyFilter[],
  summed: number,
): Side {
  const program = programOf(engine, ...filters);
  for (let filter = 0; filter < filters.length; filter++) program.setActive(filter, true);
  const { candidates } = program;
  const cursor = new FrameCursor(new ReadBuffer(READ_BUFFER_BYTES, kernelOf(engine)));
  return {
    name,
    run() {
      const checksum = new Checksum();
      open(cursor, segment);
      const { frame } = cursor;
      const { table } = cursor.rows;
      for (let isQuiet = false; ;) {
        const ahead = isQuiet ? cursor.rowsAhead : 0;
        if (table !== null && ahead > 0) {
          const from = cursor.rows.next;
          const count = program.skipRejected(table, cursor.bytes, from, from + ahead);
          if (count > 0) cursor.takeRows(count);
          isQuiet = count === ahead;
        }
        if (cursor.next() !== CURSOR_FRAME) return checksum.value;
        program.begin(
          cursor.bytes,
          frame.payloadStart,
          frame.payloadEnd,
          frame.headersStart,
          frame.headersEnd,
          frame.marks,
          frame,
        );
        const count = program.select();
        isQuiet = count === 0;
        for (let place = 0; place < count; place++) {
          const filter = candidates[place]!;
          if (verdictOf(program.evaluate(filter)) === SELECTED && filter < summed) checksum.add(frame.offset);
        }
      }
    },
  };
}

function open(cursor: FrameCursor, segment: Uint8Array): void {
  cursor.open(inlineSource(segment), createReader('iggy', READER, NO_HEAD), WHOLE_SEGMENT, startMark());
}
