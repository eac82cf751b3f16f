/**
 * Payload cases on one thread: the program over either engine against the baseline, same bytes, same selection.
 */
import { type Case, type Engine } from '../../support/harness.js';
import { once } from '../../../test/support/once.js';
import { engineSide, type Payloads, naiveSide, parseSide, payloadsOf } from './payloads.js';
import { ENGINES } from '../programs.js';
import type { Dataset } from '../../../test/support/datasets/dataset.js';
import { ORBIT_GROUPS, selectivityFilter, type FilterDocument } from '../../../test/support/datasets/orbit-filters.js';
import { orbitDataset } from '../../../test/support/datasets/orbit.js';
import { shapeDataset } from '../../../test/support/datasets/shapes.js';
import { REVIEW_QUEUE } from '../../../test/support/datasets/webhook-groups.js';
import { webhooksDataset } from '../../../test/support/datasets/webhooks.js';

const SHAPES = ['tiny', 'document', 'numbers', 'escapes', 'deep', 'wide', 'long-text'] as const;

const SAFE_MODE = ORBIT_GROUPS.find((group) => group.name === 'safe-mode-entered')!.filter;

/** `scale` 1 is the real size; the smoke run passes a small fraction. */
export function jsonCases(scale: number): Case[] {
  const sized = (count: number): number => Math.max(50, Math.round(count * scale));
  const plain = once(() => payloadsOf(orbitDataset(), sized(40_000)));
  const webhooks = once(() => payloadsOf(webhooksDataset(), sized(3_290)));
  const shapes = SHAPES.map((shape) => [shape, once(() => shapePayloads(shapeDataset(shape), sized))] as const);
  return ENGINES.flatMap((engine): Case[] => {
    return [
      ...[0.1, 5, 50].map((percent) =>
        against(engine, `orbit JSON, one payload filter, ${percent} %`, plain, selectivityFilter(percent)),
      ),
      against(engine, 'orbit JSON, safe mode entered (0.2 %)', plain, SAFE_MODE),
      against(engine, 'webhooks JSON, one filter', webhooks, REVIEW_QUEUE),
      ...shapes.map(([shape, payloads]) => against(engine, `${shape} records`, payloads, idBelow(25))),
    ];
  });
}

/** About 16 MiB of a shape at full scale, whatever one record weighs. */
function shapePayloads(dataset: Dataset, sized: (count: number) => number): Payloads {
  const bytesEach = dataset.record(0).payload.length;
  return payloadsOf(dataset, Math.min(sized(Math.ceil((16 << 20) / bytesEach)), 60_000));
}

function document(expr: unknown): FilterDocument {
  return { v: 1, evaluator_version: 1, expr, codec: 'json', fault_policy: 'drop' };
}

function idBelow(count: number): FilterDocument {
  return document({ pred: { field: 'id', op: 'lt', value: { kind: 'int', value: count } } });
}

function against(engine: Engine, name: string, payloads: () => Payloads, filter: FilterDocument): Case {
  return {
    size: () => sizeOf(payloads()),
    name,
    engine,
    ratio: 'speedup',
    sides: () => [engineSide(engine, engine, payloads(), filter), naiveSide(payloads(), filter), parseSide(payloads())],
  };
}

function sizeOf(payloads: Payloads): { records: number; bytes: number } {
  return { records: payloads.count, bytes: payloads.bytes.length };
}
