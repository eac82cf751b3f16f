/**
 * Schema drift in a life: the producer renames a field that the view tests or hides. From then on, the status is checked
 * after every operation. It must warn until the view has the new name, or the drift has ended in another way.
 *
 * The watch needs far more records than a random life has, so only scripts run these operations. They use one partition of the mock.
 */
import * as fc from 'fast-check';
import { changeByCommand, changeByFile } from './defining.js';
import { type Definition, formOf } from './definition.js';
import type { Life } from './life.js';
import { givens, NOTHING, operation, type Operations } from './operation.js';
import { rewindSince } from './position-operations.js';
import { produce } from './produce.js';
import type { RenamedField, Write } from './records.js';
import { adviceIn } from './site.js';

/** It fills the window of 64 records that the watch samples in one look. */
const BURST_RECORDS = 70;

/** It is longer than the hour by which a printed rewind goes back before a drift. */
const BEFORE_RENAME_MS = 2 * 3_600_000;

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
  const { schema_drift: warning, past_drifts: past = [] } = await life.status();
  const { field, offset, isOver } = drift;
  if (isOver || !usesOnlyOldName(definition, field)) {
    if (warning !== undefined) return life.object(`a drift's warning outlasts "${operationName}"`, warning.detail);
    const range = past.find((one) => one.field === `after.${field}`)?.ranges[0];
    if (range === undefined || range.offset > offset || (range.end_offset ?? Infinity) < offset + BURST_RECORDS)
      life.object('a drift that has ended leaves no note of its offsets', JSON.stringify(past));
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
    life.site.skipTime(BEFORE_RENAME_MS);
    model.renamed = field;
    model.drift = { field, offset: model.log[0]!.length, isOver: false };
    await produceBurst(life);
  },
});

/** The groups must get the matches that they have missed, and go back no further than the drift. */
const repairAndRewind = operation({
  weight: 0,
  commands: ['view rewind'],
  given: givens({ by: fc.constantFrom('command', 'file') }),
  async run(life, { by }) {
    const next: Definition = { ...life.model.definition, filter: ['after.area == "eu"'] };
    const { said } = await (by === 'file' ? changeByFile : changeByCommand)(life, next, true);
    await life.noteVersion(`a change by ${by}`, next);
    const advice = adviceIn(said, 'view rewind');
    if (!advice?.includes('--since')) return life.object('a repair prints no rewind to a time', said);
    await rewindSince(life, advice, [life.model.drift!.offset]);
    life.note(`a drift is repaired by ${by}, and rewound`);
  },
});

/** It is longer than the ten minutes for which only the old name must arrive. */
const AFTER_ROLLBACK_MS = 11 * 60_000;

/** The first records with the old name end no warning, because two producers may be taking turns. */
const rollBack = operation({
  weight: 0,
  commands: [],
  given: NOTHING,
  async run(life) {
    const { model, site } = life;
    model.renamed = undefined;
    await produceBurst(life);
    await checkDrift(life, 'the first records with the old name');
    site.skipTime(AFTER_ROLLBACK_MS);
    await produceBurst(life);
    model.drift!.isOver = true;
    life.note('the producer takes a rename back');
  },
});

const accept = operation({
  weight: 0,
  commands: ['view accept-drift'],
  given: NOTHING,
  async run(life) {
    const { said } = await life.run('view', 'show', life.view);
    const advice = adviceIn(said, 'view accept-drift');
    if (advice === undefined) return life.object('view show has no advice', said);
    await life.must(...advice);
    life.model.drift!.isOver = true;
    await produceBurst(life);
    life.note('a leak is accepted');
  },
});

export const DRIFT_OPERATIONS: Operations = {
  'rename a field': rename,
  'repair the filter and rewind': repairAndRewind,
  'take the rename back': rollBack,
  'accept the drift': accept,
};
