/**
 * Schema drift in a life: the producer renames a field that the view tests or hides. From then on, the status is checked
 * after every operation. It must warn until the view has the new name, or the drift has ended in another way.
 *
 * The watch needs far more records than a random life has, so only scripts run these operations. They use one partition.
 */
import fc from 'fast-check';
import { type Definition, formOf } from './definition.js';
import type { Life } from './life.js';
import { givens, operation, type Operations } from './operation.js';
import { produce } from './produce.js';
import type { RenamedField, Write } from './records.js';

/** It fills the window of 64 records that the watch samples in one look. */
const BURST_RECORDS = 70;

/** Inserts new rows. */
async function produceBurst(life: Life): Promise<void> {
  const firstId = 100 + life.model.log[0]!.length;
  const writes = Array.from({ length: BURST_RECORDS }, (_, at): Write => ({
    kind: 'put',
    id: firstId + at,
    region: ['eu', 'uk', 'us'][at % 3]!,
    total: 90,
  }));
  await produce(life, writes);
  await life.site.lookForDrift();
}

function usesOnlyOldName(definition: Definition, field: RenamedField): boolean {
  if (field === 'region') return definition.filter.some((condition) => condition.includes('after.region'));
  return formOf(definition, 'email') !== 'plain' && formOf(definition, 'contact') === 'plain';
}

/** `operationName` is the operation that has just run. */
export async function checkDrift(life: Life, operationName: string): Promise<void> {
  const { drift, definition } = life.model;
  if (drift === undefined) return;
  await life.site.lookForDrift();
  const { schema_drift: warning } = await life.status();
  const { field, offset, isOver } = drift;
  if (isOver || !usesOnlyOldName(definition, field)) {
    if (warning !== undefined) return life.object(`a drift's warning outlasts "${operationName}"`, warning.detail);
    if (!isOver)
      life.note(
        field === 'region'
          ? 'a tested field is renamed, and the filter repaired'
          : 'a hidden field is renamed, and hidden again',
      );
  } else if (warning === undefined) life.object(`a drift has no warning after "${operationName}"`, field);
  else if (!warning.fields.includes(`after.${field}`) || warning.offset !== offset)
    life.object(
      "a drift's warning has the wrong field or offset",
      `${JSON.stringify(warning)}, not ${field} at ${offset}`,
    );
}

const rename = operation({
  weight: 0,
  commands: [],
  given: givens({ field: fc.constantFrom<RenamedField>('region', 'email') }),
  async run(life, { field }) {
    const { model } = life;
    await produceBurst(life);
    const { schema_drift: warning } = await life.status();
    if (warning !== undefined) life.object('a drift is reported before any rename', warning.detail);
    model.renamed = field;
    model.drift = { field, offset: model.log[0]!.length, isOver: false };
    await produceBurst(life);
  },
});

export const DRIFT_OPERATIONS: Operations = { 'rename a field': rename };
