/**
 * Validates a view with `as_table`, whose consumers build a table from its records. Refuses filters and options that
 * would leave wrong rows in that table (docs/guides/copy-part-of-a-table.md "Limits").
 */
import { refuse } from '../../../core/error-codes.js';
import type { TableForm } from '../../../core/options/filter-options.js';
import { DEBEZIUM } from '../../../core/record/change-feeds.js';
import { OPTION_FIELD } from '../../filter/dialect/compiled-filter.js';
import { EXPRESSIONS } from '../../filter/dialect/dialects.js';
import type { LoweredFilter } from '../../filter/ir.js';
import {
  decodesKeyOutOfScope,
  eventPathsOf,
  type Input,
  inputWithoutOldValue,
  readsWholePayload,
} from '../../filter/table/conditions.js';
import { EVERY_KEY } from '../../rewrite/listed-path.js';
import { covers, listedText } from '../plan/field-lists.js';
import type { FilterTextSpec } from '../plan/spec.js';
import { copyKeptPaths } from '../plan/unlisted-fields.js';
import { type ParsedLists, passProblem, REWRITTEN_CODECS } from './hiding.js';

export function checkTable(form: TableForm, filter: FilterTextSpec, lowered: LoweredFilter, lists: ParsedLists): void {
  const problem =
    languageProblem(filter) ??
    passProblem(filter, lowered) ??
    keyProblem(lists) ??
    (form === 'debezium' ? (readingProblem(lowered) ?? eventProblem(lowered, lists)) : upsertProblem(lowered));
  if (problem !== undefined)
    refuse('invalid_request', `\`as_table\` "${form}" ${problem}`, { field: `${OPTION_FIELD}as_table` });
}

function languageProblem({ dialect }: FilterTextSpec): string | undefined {
  return dialect === EXPRESSIONS.name
    ? undefined
    : `needs a filter in CEL, but this one is in ${dialect}. Use --where.`;
}

function keyProblem({ paths, rules: { key } }: ParsedLists): string | undefined {
  const need = 'needs the whole key, by which readers find a row.';
  const hidden = paths.find(({ list, part }) => list === 'hide' && part === 'key');
  if (hidden !== undefined)
    return `${need} Remove \`${hidden.text}\` from \`hide\`. A string can go in \`hash\` instead.`;
  if (key.action === 'hash' || key.keepsUnlisted) return undefined;
  const ofKey = paths.filter(({ part }) => part === 'key');
  if (!ofKey.some(({ list }) => list === 'hash')) return `${need} Add record.key to \`keep\`.`;
  // A key with a hashed field is an object, which a private view may not keep whole.
  const keepsEveryField = ofKey.some(
    ({ list, steps }) => list === 'keep' && steps.length === 1 && steps[0] === EVERY_KEY,
  );
  return keepsEveryField ? undefined : `${need} Add record.key.* to \`keep\`.`;
}

/** With "upsert", a non-matching record deletes its row. Refuses filters that treat missing data as a non-match. */
function upsertProblem({ codec, root }: LoweredFilter): string | undefined {
  if (REWRITTEN_CODECS.includes(codec) && readsWholePayload(root))
    return (
      "can't go with search() or a test of the whole payload, because a column that Debezium has left out would delete " +
      'its row. Name the fields. For plain text, give the codec text.'
    );
  if (!decodesKeyOutOfScope(root)) return undefined;
  return (
    "needs a condition on the key's fields alone, or a key that can't be decoded would delete its row. For example, " +
    'write has(record.key.id) && (record.key.id == 1 || vip).'
  );
}

function readingProblem({ codec, readerSchema, root }: LoweredFilter): string | undefined {
  if (!REWRITTEN_CODECS.includes(codec))
    return `can't go with the codec ${codec}. It edits events in JSON, Avro and Protobuf. For others, use "upsert".`;
  if (readerSchema !== undefined)
    return "can't go with `reader_schema`, because it edits the writer's fields. Remove one of them.";
  const event = eventPathsOf(root)[0]!;
  const other = inputWithoutOldValue(root, event);
  if (other === undefined) return undefined;
  const [after, source] = [DEBEZIUM.row, 'source'].map((name) => listedText('payload', [...event, name]));
  return (
    `can't go with a filter that reads ${nameOf(other)}. Test only ${after}, record.key, and db, schema and table in ` +
    `${source}: Winnow applies the filter to the old row itself, and delivers the deletes. If the records are rows ` +
    'and not change events, use "upsert".'
  );
}

function nameOf(input: Input): string {
  if (input.from === 'record') return `record.${input.field}`;
  if (input.from === 'payload') return `\`${input.written}\``;
  return input.from === 'search' ? 'the whole record with search()' : 'headers';
}

function eventProblem({ root }: LoweredFilter, { paths, rules: { payload } }: ParsedLists): string | undefined {
  const isLost = (path: readonly string[]): boolean => {
    const { action } = path.reduce((rule, name) => (rule.action === 'enter' ? rule.member(name) : rule), payload);
    return action === 'hide' || action === 'hash';
  };
  const events = eventPathsOf(root);
  // The filter may allow several paths for the Debezium event. With a `keep` list, check only a path that is kept.
  const meant = payload.keepsUnlisted ? events : [events.findLast((event) => !isLost(event)) ?? events[0]!];
  const [operation] = DEBEZIUM.updateMark.path;
  const lost = meant
    .flatMap((event) => [operation, DEBEZIUM.oldRow, DEBEZIUM.row].map((name) => [...event, name]))
    .find(isLost);
  if (lost === undefined) return undefined;
  const need = `needs \`${listedText('payload', lost)}\`, without which readers can't apply an event.`;
  if (lost.at(-1) === operation) return `${need} List it in \`keep\` if there is one, and not in \`hide\` or \`hash\`.`;
  const otherRow = [...lost.slice(0, -1), lost.at(-1) === DEBEZIUM.row ? DEBEZIUM.oldRow : DEBEZIUM.row];
  const isMasked = paths.some(
    (path) => path.list !== 'keep' && covers(path, { ...path, part: 'payload', steps: lost }),
  );
  const columns = isMasked ? [] : copyKeptPaths(paths, otherRow, lost).map(({ text }) => text);
  return columns.length > 0
    ? `${need} Add ${columns.join(',')} to \`keep\`, so that both rows have the same columns.`
    : `${need} Keep or hide single columns, the same ones in before and after.`;
}
