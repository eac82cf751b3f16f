/** Checks of `winnow apply` that need a whole table with `tenants`, or the file (docs/contract/filter-check.md). */
import { readingOptionsOf } from '../../core/options/filter-options.js';
import { FETCH_TEXTS_CACHED_MAX } from '../../core/limits/fetch-filter-limits.js';
import type { Winnow } from '../../client/winnow.js';
import type { TenantValue } from '../../engine/filter/dialect/compiled-filter.js';
import type { DeclaredField } from '../../api/browse/fields.js';
import type { Finding } from '../../api/filter-request.js';
import { findingAt, note } from '../../api/findings.js';
import { unless } from '../admin/service-command.js';
import { figure } from '../terminal-text.js';
import type { ApplyEntry, ApplyStep } from './entry.js';
import { tenantFilterOf } from './tenants.js';

type EntryFinding = [heading: string, Finding];

type FieldType = Partial<DeclaredField>;

/** The sample size. Records are read only to find their schemas, and the newest records use few different ones. */
const EXAMINED_MAX = 100;

/** From this value on, a 32-bit float can't represent every integer, so different ids can become equal. */
const FLOAT_EXACT_MAX = 2n ** 24n;

/** The same for 64 bits. */
const DOUBLE_EXACT_MAX = 2n ** 53n;

/** Checks the tenants' views that get a filter in this run. `stream` is the Kafka cluster that all views are in. */
export async function tableFindings(
  winnow: Winnow,
  stream: string,
  steps: readonly ApplyStep[],
): Promise<EntryFinding[]> {
  const types = new Map<string, FieldType>();
  const findings: EntryFinding[] = [];
  for (const { heading, after, givesFilter } of steps) {
    if (!givesFilter || after?.tenant === undefined) continue;
    const { pattern, value } = after.tenant;
    if (!types.has(pattern)) types.set(pattern, await typeOfTenants(winnow, stream, after));
    for (const finding of [privacyFinding(after), typeFinding(types.get(pattern)!, value)])
      if (finding !== undefined) findings.push([heading, finding]);
  }
  return findings;
}

function privacyFinding({ private: isPrivate, topic }: ApplyEntry): Finding | undefined {
  if (isPrivate !== undefined) return undefined;
  const hint =
    `The table lacks private = true. So each tenant needs Read on ${topic}, and can read all tenants' records there. ` +
    'Add that line, and first delete the views that exist. If the readers may see each other, write private = false.';
  return note('tenants_not_private', hint);
}

/** Samples the tenant field's type. Errors are ignored, because each view's own check reports an unreadable topic. */
async function typeOfTenants(winnow: Winnow, stream: string, view: ApplyEntry): Promise<FieldType> {
  const range = { source: { stream, topic: view.topic! }, broker: stream, max_examined: EXAMINED_MAX };
  const reply = await unless(winnow.fields({ ...readingOptionsOf(view.definition as object), ...range }));
  const { field } = tenantFilterOf(view)!;
  return [...(reply?.fields ?? []), ...(reply?.declared_fields ?? [])].find(({ path }) => path === field) ?? {};
}

function typeFinding(type: FieldType, value: TenantValue): Finding | undefined {
  const { path, schema_types: types = [], enum_values: names, has_more_enum_values } = type;
  const found = (level: Finding['level'], hint: string): Finding => findingAt(level, 'tenant_type', hint);
  const literal = typeof value === 'string' ? JSON.stringify(value) : String(value);
  if (type.default_values?.includes(literal))
    return found(
      'mistake',
      `This tenant is the default value of ${path}, so it would also get every Protobuf record whose producer didn't ` +
        'set that field. Give the tenant another id.',
    );
  const size = typeof value === 'bigint' && types.includes('double') ? (value < 0n ? -value : value) : 0n;
  if (size >= (type.is_float32 ? FLOAT_EXACT_MAX : DOUBLE_EXACT_MAX))
    return found(
      'mistake',
      `The schema has ${path} as a floating-point number, which may round an id this large to another tenant's. Use a ` +
        'field that is a string or an integer.',
    );
  if (size >= FLOAT_EXACT_MAX)
    return found(
      'note',
      `The schema has ${path} as a floating-point number. An id this large is exact only as long as that has 64 bits.`,
    );
  // If enum names share a number (aliases), the sample lists only the first name.
  if (typeof value === 'string' && names?.includes(literal) === false && !types.includes('string'))
    return found(
      has_more_enum_values ? 'note' : 'mistake',
      `The enum ${path} seems to have no value of its own for this tenant. If it is an alias, it gets the records of the ` +
        'tenant with the same number. List each number once, by its first name.',
    );
  return undefined;
}

/** Warns if the filters of `entries` exceed the cache of compiled filters. It names the longest filter of this run. */
export function sizeFindings(entries: Iterable<ApplyEntry>, steps: readonly ApplyStep[]): EntryFinding[] {
  const [longest] = steps
    .filter(({ after, givesFilter }) => givesFilter && after?.section === 'views')
    .sort((a, b) => lengthOf(b.after!) - lengthOf(a.after!));
  const total = [...entries].reduce((sum, entry) => sum + lengthOf(entry), 0);
  if (longest === undefined || total <= FETCH_TEXTS_CACHED_MAX) return [];
  const hint =
    `The filters of all views have ${figure(total)} bytes, but a replica keeps at most ${figure(FETCH_TEXTS_CACHED_MAX)} ` +
    'compiled. If all are read through one replica, it compiles them again and again, and records arrive seconds late. ' +
    'Shorten the filters.';
  return [[longest.heading, note('filters_too_large', hint)]];
}

function lengthOf({ section, definition }: ApplyEntry): number {
  return section === 'views' ? Buffer.byteLength(definition?.filter ?? '') : 0;
}
