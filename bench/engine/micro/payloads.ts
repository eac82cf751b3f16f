/**
 * Arranges a dataset's payloads for in-process benchmarks, and runs the program (on either engine) or the baseline on
 * them. All sides read the same bytes at the same positions and compute the same checksum.
 */
import type { Engine, Side } from '../../support/harness.js';
import { Checksum } from '../../support/harness.js';
import { compileNaive, type NaiveNode, parseOnly, scanNaive } from '../naive.js';
import type { Dataset } from '../../../test/support/datasets/dataset.js';
import type { FilterDocument } from '../../../test/support/datasets/orbit-filters.js';
import type { AnyFilter } from '../../../test/support/datasets/other-languages.js';
import { programOf } from '../programs.js';
import { bringerOf, type Stretches, stretchesOf } from '../stretches.js';
import { SELECTED, verdictOf } from '../../../src/core/record/verdict.js';

/** Payloads one after another, and nothing between them. */
export type Payloads = Stretches;

/** The first `count` payloads of a dataset. */
export function payloadsOf(dataset: Dataset, count: number): Payloads {
  return stretchesOf(Array.from({ length: count }, (_, index) => dataset.record(index).payload));
}

/** The program of one filter over payloads, full validation. */
export function engineSide(engine: Engine, name: string, payloads: Payloads, filter: AnyFilter): Side {
  const program = programOf(engine, filter);
  const bring = bringerOf(engine, payloads);
  return {
    name,
    run() {
      const checksum = new Checksum();
      bring((index, bytes, start, end) => {
        program.begin(bytes, start, end, 0, 0);
        if (verdictOf(program.evaluate(0)) === SELECTED) checksum.add(index);
      });
      return checksum.value;
    },
  };
}

/** The baseline on the same filter. */
export function naiveSide(payloads: Payloads, filter: FilterDocument): Side {
  const test = compileNaive(filter.expr as NaiveNode);
  return {
    name: 'naive',
    run() {
      const checksum = new Checksum();
      scanNaive(payloads.bytes, payloads.positions, test, (index) => checksum.add(index));
      return checksum.value;
    },
  };
}

/** `JSON.parse` alone, so that a slow baseline cannot inflate a ratio. */
export function parseSide(payloads: Payloads): Side {
  return { name: 'JSON.parse alone', isAside: true, run: () => parseOnly(payloads.bytes, payloads.positions) };
}
