/**
 * `winnow fields INPUT…` lists the fields of a sample of records, as a filter names them.
 *
 * Exit codes: 0 success, 1 there are no records, 2 no payload decoded, or something can't be read.
 */
import type { Command } from 'commander';
import type { Winnow } from '../../client/winnow.js';
import { withoutSchemaFields } from '../../core/record/connect-envelope.js';
import type { Field, FieldsReply } from '../../api/browse/fields.js';
import { EXIT_TROUBLE, STANDARD_OUTPUT } from '../command-output.js';
import {
  boundsOf,
  timeoutLines,
  problemLines,
  type RangeArguments,
  rangeLine,
  rangeOptions,
  describeAbnormalStop,
  withLocalDeadline,
} from '../explain/range.js';
import { type Adviser, localAdviser, schemaText, SERVICE_ADVISER, withAdvice } from '../faults.js';
import { codecOptions, type FilterArguments, filterOf } from '../filter-options.js';
import { optionsFrom } from '../option-flags.js';
import { CODEC_FLAGS, remoteOptions, runDirectOrRemote } from '../remote/service-flags.js';
import { schemaDepsOf } from '../schemas-option.js';
import { aligned, figure, percent, SCHEMA_FOLDED, shown } from '../terminal-text.js';

const EXIT_NO_RECORDS = 1;

/** The width of the column of top values. Values that don't fit are left out; `--json` has all of them. */
const VALUES_WIDTH = 72;

/** Up to this many values are shown even if none repeats, because so few records can't tell an id from a status. */
const FEW_RECORDS = 10;

/** If counts are approximate, only values above this share are shown. A rarer one ranks high only by coming last. */
const FREQUENT_SHARE = 0.01;

const LIST_HINT =
  'A path like items[0].sku is one element of a list. To test all, write items.exists(i, i.sku == VALUE).';

const HELP = `
Each path and value is CEL, so PATH == VALUE is a filter. A count with ≥ may be too low.
For a string that ends in …, write PATH.startsWith(VALUE).
${LIST_HINT}

Examples:
  winnow fields logs/
  winnow fields kafka://localhost:9092/orders
  winnow fields kafka://localhost:9092/orders --schema-registry http://localhost:8081

Then search, with the same --schema-registry:
  winnow grep 'customer.id == 42' kafka://localhost:9092/orders --newest -m 1
  winnow grep true kafka://localhost:9092/orders --count-by status`;

export function register(program: Command): void {
  rangeOptions(codecOptions(remoteOptions(program.command('fields'))))
    .description('list the fields that records have, with their types and top values')
    .option('--json', 'print the reply as one JSON object, with a filter for each top value')
    .addHelpText('after', HELP)
    .action(async (names: string[], options: RangeArguments & FilterArguments, command: Command) => {
      await runDirectOrRemote(command, ['--json', '--from', '--examine', ...CODEC_FLAGS], (winnow) =>
        winnow ? runRemoteFields(winnow, names, options) : runFields(names, options),
      );
    });
}

async function runFields(names: readonly string[], options: RangeArguments & FilterArguments): Promise<number> {
  const filter = filterOf(undefined, { ...options, where: 'true' });
  const request = { ...filter, ...boundsOf(options) };
  const deps = schemaDepsOf(options);
  const { planFields } = await import('../../engine/scan/plan/plan-fields.js');
  const { sampleInputs } = await import('../explain/sample-inputs.js');
  const sampled = await sampleInputs<FieldsReply>(names, options, deps, (input) =>
    planFields(request, withLocalDeadline(input)),
  );
  return printFields(sampled, options, localAdviser(filter, { ...deps, registries: sampled.registries ?? {} }));
}

async function runRemoteFields(
  winnow: Winnow,
  names: readonly string[],
  options: RangeArguments & FilterArguments,
): Promise<number> {
  const place = await (await import('../remote/places.js')).resolveOneTopic(winnow, names);
  const reply = await winnow.fields({ ...place, ...optionsFrom(options), ...boundsOf(options) });
  return printFields({ reply }, options, SERVICE_ADVISER);
}

/** Returns the exit code. */
function printFields(
  sampled: { reply: FieldsReply; notes?: readonly string[]; unit?: string },
  options: RangeArguments,
  advise: Adviser,
): number {
  const { out, error } = STANDARD_OUTPUT;
  const { reply, notes = [], unit } = sampled;
  const { examined, declared_fields: declared = [], undecoded, records_with_more: withMore } = reply;
  const fields = withoutSchemaFields(reply.fields);
  if (options.json === true) out(JSON.stringify(reply));
  else {
    out(`examined ${recordsText(examined)}, ${rangeLine(reply, unit)}`);
    const rows = [['PATH', 'TYPES', 'IN', 'TOP VALUES'], ...fields.map((field) => rowOf(field, examined))];
    for (const { path, schema_types } of declared) rows.push([shown(path), schema_types.join(', '), '0%', '']);
    if (fields.length > 0) for (const line of ['', ...aligned(rows, [0, 1, 3])]) out(line);
    const enums = [...fields, ...declared].flatMap(({ path, enum_values: values, has_more_enum_values: hasMore }) =>
      values ? `${shown(path)} is one of ${shown(values.join(', '))}${hasMore ? ', …' : ''}` : [],
    );
    if (enums.length > 0) for (const line of ['', ...enums]) out(line);
    if (fields.length < reply.fields.length) out(`\n${SCHEMA_FOLDED}`);
    if (fields.some(({ path }) => /\[\d\]/.test(path))) out(`\n${LIST_HINT}`);
  }
  for (const one of undecoded)
    error(withAdvice(`${recordsText(one.records)} didn't decode: ${one.reason}${schemaText(one)}`, one, advise));
  if (withMore > 0)
    error(`Some fields of ${recordsText(withMore)} aren't listed: they are too many, too deep or too long.`);
  const troubles = [
    ...problemLines(reply),
    ...timeoutLines(reply, examined > 0),
    ...[describeAbnormalStop(reply) ?? []].flat(),
  ];
  for (const line of [...troubles, ...notes]) error(line);
  const decoded = undecoded.reduce((left, { records }) => left - records, examined);
  if (troubles.length > 0 || (examined > 0 && decoded === 0)) return EXIT_TROUBLE;
  return examined === 0 ? EXIT_NO_RECORDS : 0;
}

function rowOf(field: Field, examined: number): string[] {
  const { path, types, records } = field;
  const names = Object.keys(types).toSorted((a, b) => types[b]! - types[a]!);
  return [shown(path), names.join(', '), percent(records, examined), topValuesText(field)];
}

/** Formats the most frequent values, or says that there are none, as for ids, times and amounts. */
function topValuesText({ records, top_values: all, is_approximate }: Field): string {
  const top = is_approximate ? all.filter((one) => one.records > Math.max(1, records * FREQUENT_SHARE)) : all;
  if (is_approximate && top.length === 0) return '(many different values)';
  if (records > FEW_RECORDS && top[0]?.records === 1 && top.length >= FEW_RECORDS) return '(all different)';
  let values = '';
  for (const { value, is_cut, records: count } of top) {
    const text = `${shown(value)}${is_cut ? '…' : ''} (${is_approximate ? '≥' : ''}${figure(count)})`;
    if (values !== '' && values.length + text.length > VALUES_WIDTH) break;
    values += `${text}  `;
  }
  return values;
}

function recordsText(count: number): string {
  return `${figure(count)} ${count === 1 ? 'record' : 'records'}`;
}
