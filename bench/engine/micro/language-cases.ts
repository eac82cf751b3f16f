/**
 * `net`, `iii` and `cel` over the dataset `orbit`: what a typical filter costs against the same one in `laser`, what
 * a condition on the elements of an array adds, and thousands of filters that each ask for a value of their own.
 */
import {
  busEvents,
  celEntry,
  EVENT_CODES,
  iiiEntry,
  netEntry,
  tenantEntries,
} from '../../../test/support/datasets/other-languages.js';
import type { FilterDocument } from '../../../test/support/datasets/orbit-filters.js';
import { orbitDataset } from '../../../test/support/datasets/orbit.js';
import { sharedSegmentBytes } from '../../../test/support/datasets/write.js';
import { type Figure, figure } from '../figures.js';
import { type Case, type Engine } from '../../support/harness.js';
import { once } from '../../../test/support/once.js';
import { ENGINES } from '../programs.js';
import { engineSide, naiveSide, parseSide, payloadsOf } from './payloads.js';
import { evaluationsPerRecord, sliceSide } from '../slices.js';

/** Filters for one tenant each. */
const TENANTS = 4000;

/** What only CEL can say. */
const EXPRESSIONS = {
  'two fields': 'before.mode == after.mode && source.slot < 200',
  arithmetic: 'after.battery.charge * after.fuel < 1',
  'a number in a text': 'double(cargo.mass_kg) < 20',
  'elements of a list': 'changed.exists(name, name.startsWith("mode"))',
  'two whole objects': 'before == after',
};

function textEquals(field: string, value: string): FilterDocument {
  const expr = { pred: { field, op: 'eq', value: { kind: 'string', value } } };
  return { v: 1, evaluator_version: 1, expr, codec: 'json', fault_policy: 'drop' };
}

const segmentOf = (scale: number) =>
  once(() => sharedSegmentBytes(orbitDataset(), 'iggy', Math.max(200, Math.round(40_000 * scale))));

/** `scale` 1 is the real size; the smoke run passes a small fraction. */
export function languageCases(scale: number): Case[] {
  const records = Math.max(200, Math.round(40_000 * scale));
  const segment = segmentOf(scale);
  const events = once(() => payloadsOf(busEvents(), records));
  const sized = { size: () => ({ records, bytes: segment().byteLength }), ratio: 'cost' } as const;
  return ENGINES.flatMap((engine): Case[] => [
    {
      ...sized,
      engine,
      name: 'orbit, cel: one equality, against the same in laser',
      sides: () => [
        sliceSide(engine, 'cel', segment(), [celEntry('after.mode == "safe"')]),
        sliceSide(engine, 'laser', segment(), [textEquals('after.mode', 'safe')]),
      ],
    },
    ...Object.entries(EXPRESSIONS).map(([name, expression]): Case => ({
      ...sized,
      engine,
      name: `orbit, cel: ${name}, against an equality`,
      unlikeWork: true,
      sides: () => [
        sliceSide(engine, name, segment(), [celEntry(expression)]),
        sliceSide(engine, 'equality', segment(), [celEntry('after.mode == "safe"')]),
      ],
    })),
    {
      ...sized,
      engine,
      name: 'orbit, net: one equality, against the same in laser',
      sides: () => [
        sliceSide(engine, 'net', segment(), [netEntry({ path: 'after.mode', value: 'safe' })]),
        sliceSide(engine, 'laser', segment(), [textEquals('after.mode', 'safe')]),
      ],
    },
    {
      engine,
      ratio: 'speedup',
      name: 'bus events of 1 KB, net: equality three steps down',
      size: () => ({ records: events().count, bytes: events().bytes.length }),
      sides: () => [
        engineSide(engine, engine, events(), netEntry({ path: 'error.context.code', value: EVENT_CODES[0] })),
        naiveSide(events(), textEquals('error.context.code', EVENT_CODES[0])),
        parseSide(events()),
      ],
    },
    {
      ...sized,
      engine,
      name: 'orbit, iii: $any over a list, against an equality',
      unlikeWork: true,
      sides: () => [
        sliceSide(engine, '$any', segment(), [iiiEntry({ 'input.changed': { $any: { $prefix: 'mode' } } })]),
        sliceSide(engine, '$eq', segment(), [iiiEntry({ 'input.after.mode': { $eq: 'safe' } })]),
      ],
    },
    {
      ...sized,
      engine,
      name: 'orbit, iii: 4,000 filters for a tenant each, against one',
      sides: () => [
        sliceSide(engine, `${TENANTS} filters`, segment(), tenantEntries(TENANTS)),
        sliceSide(engine, 'the first alone', segment(), tenantEntries(TENANTS).slice(0, 1)),
      ],
    },
  ]);
}

export const TENANT_FIGURE = `iii: filters evaluated a record, of ${TENANTS} for a tenant each`;

/** How often a record makes one of the tenants' filters run. */
export function tenantFigure(engine: Engine, scale: number): Figure {
  const value = evaluationsPerRecord(engine, segmentOf(scale)(), tenantEntries(TENANTS));
  return figure(TENANT_FIGURE, engine, 'evaluations', {
    median: value,
    min: value,
    max: value,
  });
}
