/**
 * Reads and writes the TOML file of `winnow apply`. Each table is an entry: a saved filter, a group or a view
 * (docs/guides/multi-tenancy.md "Filters in git"). Names are in the table headings, so the TOML parser itself rejects
 * duplicates, except for views that are generated from a list of tenants.
 *
 * Invariant: equal entries are written as equal text.
 */
import * as naming from '../../server/catalog/naming.js';
import { checkOnlyFaults, NO_RECORD } from '../../server/catalog/views/fault-views.js';
import { checkListsOfSaved, EVERY_RECORD, withoutLists } from '../../server/catalog/views/hiding.js';
import { ServiceError } from '../../client/errors.js';
import { parseToml, tomlValue } from '../../config/toml.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { hidesFields, tableFormOf } from '../../core/options/filter-options.js';
import { deliveryIn } from '../../core/options/view-options.js';
import { compareByCodePoint } from '../../core/text-order.js';
import { checkedCondition } from '../../engine/scan/plan/expression-entry.js';
import { checked, WHOLE_BODY } from '../../api/check.js';
import { JSON_SCHEMA_MEMBERS, SAVED_MEMBERS, VIEW_MEMBERS } from '../../api/filter-options.js';
import { FILTER_MEMBERS } from '../../api/scan-request.js';
import { byteRateOf } from '../admin/byte-rate.js';
import { jsonSchemasIn } from '../admin/json-schemas.js';
import { EXPRESSION_DIALECT } from '../filter-options.js';
import { definitionOf, type ApplyEntry, type EntryTable, headingOf, isSame, describeEntryLocation } from './entry.js';
import { filledIn, hasTenants, tablesOfTenants } from './tenants.js';

const TEXT = { type: 'string' };

const { filter_text: FILTER, dialect: DIALECT } = FILTER_MEMBERS;

const JSON_SCHEMA_TEXTS = Object.fromEntries(Object.keys(JSON_SCHEMA_MEMBERS).map((name) => [name, TEXT]));

const ONLY_OF_VIEWS = {
  ...VIEW_MEMBERS,
  byte_rate: {},
  tenant_condition: TEXT,
  tenant_field: TEXT,
  tenants: { type: 'array' },
};

const tableWith = (more: object, required: string[] = []) => ({
  type: 'object',
  properties: { filter: FILTER, description: TEXT, dialect: DIALECT, ...SAVED_MEMBERS, ...JSON_SCHEMA_TEXTS, ...more },
  required,
  additionalProperties: false,
});

const SECTIONS = {
  filters: { names: ['NAME'], schema: tableWith({ archived: { type: 'boolean' }, registry: TEXT }, ['filter']) },
  groups: { names: ['STREAM', 'TOPIC', 'GROUP'], schema: tableWith({ generation: TEXT, saved: TEXT }) },
  views: {
    names: ['NAME'],
    schema: tableWith({ topic: TEXT, private: { type: 'boolean' }, saved: TEXT, ...ONLY_OF_VIEWS }),
  },
};

/** Returns the entries by heading. One that names a saved filter without a text has no `definition` yet. */
export function entriesIn(text: string): Map<string, ApplyEntry> {
  const entries: ApplyEntry[] = [];
  const read = (section: ApplyEntry['section'], names: string[], value: unknown): void => {
    const heading = headingOf(section, ...names);
    const wanted = SECTIONS[section].names;
    if (names.at(-1) === 'widen' && !isTable(value)) refuseWiden();
    if (!isTable(value) || (names.length < wanted.length && names.length > 0 && Object.keys(value).length === 0))
      refuse('invalid_request', `${heading}: A heading here has the form ${headingOf(section, ...wanted)}.`);
    if (names.length < wanted.length) {
      for (const [name, inner] of Object.entries(value)) read(section, [...names, name], inner);
      return;
    }
    const table = at(heading, () => {
      refuseUnknownKey(section, names, value);
      return checked(SECTIONS[section].schema, value) as EntryTable;
    });
    if (section !== 'views') entries.push(at(heading, () => entryOf(section, names, table)));
    else for (const entry of viewEntriesOf(names[0]!, table)) entries.push(entry);
  };
  for (const [section, value] of Object.entries(parseToml(text))) {
    if (section === 'widen') refuseWiden();
    if (!Object.hasOwn(SECTIONS, section))
      refuse('invalid_request', `${headingOf(section)}: The sections are filters, groups and views.`);
    read(section as ApplyEntry['section'], [], value);
  }
  checkDistinct(entries.filter(({ section }) => section === 'views'));
  return new Map(entries.map((entry) => [headingOf(entry.section, ...entry.names), entry]));
}

function at<Result>(location: string, read: () => Result): Result {
  try {
    return read();
  } catch (thrown) {
    throw withEntryLocation(location, thrown);
  }
}

function checkDistinct(views: readonly ApplyEntry[]): void {
  const byTopic = new Map<string, ApplyEntry>();
  for (const view of views) {
    const name = view.names[0]!;
    const topic = name.replaceAll('.', '_');
    const other = byTopic.get(topic);
    byTopic.set(topic, view);
    if (other === undefined) continue;
    if (describeEntryLocation(other) === describeEntryLocation(view))
      refuse(
        'invalid_request',
        `${describeEntryLocation(view)}: The view ${name} is in the file twice. List each tenant once.`,
      );
    const clash =
      other.names[0] === name
        ? `The view ${name} is in the file twice, also as ${describeEntryLocation(other)}.`
        : `${name} collides with ${other.names[0]}, because Kafka takes . and _ in a topic's name for the same.`;
    refuse(
      'invalid_request',
      `${describeEntryLocation(view)}: ${clash} Remove one, or give it a table with another name.`,
    );
  }
}

function isTable(value: unknown): value is object {
  return typeof value === 'object' && !Array.isArray(value) && !(value instanceof Date);
}

/** An unknown key is often the reason why another is missing, so it is named first. */
function refuseUnknownKey(section: ApplyEntry['section'], [name]: string[], table: object): void {
  for (const [key, value] of Object.entries(table)) {
    if (Object.hasOwn(SECTIONS[section].schema.properties, key)) continue;
    if (key === 'widen') refuseWiden();
    if (Object.hasOwn(ONLY_OF_VIEWS, key)) refuse('invalid_request', `Only a view takes ${key}.`);
    const quoted = section === 'groups' ? '[groups.kafka."orders.eu".alerts]' : headingOf(section, `${name}.${key}`);
    const advice = isTable(value) ? `Quote a name that has a dot, as in ${quoted}` : 'Check its spelling, or remove it';
    refuse('invalid_request', `${key} is not a known member. ${advice}.`);
  }
}

function refuseWiden(): never {
  const detail =
    "widen can't be in the file, where it would also let every later change show more. Remove it, and give " +
    '--widen to the one run that needs it.';
  refuse('invalid_request', detail);
}

function viewEntriesOf(name: string, { byte_rate, tenant_condition, ...table }: EntryTable): ApplyEntry[] {
  const heading = headingOf('views', name);
  const byteRate = at(heading, () => byteRateOf(byte_rate, 'byte_rate')) ?? undefined;
  const tenantCondition =
    tenant_condition === undefined ? undefined : at(heading, () => checkedCondition(tenant_condition));
  if (!hasTenants(name, table)) return [{ ...at(heading, () => viewEntryOf(name, table)), byteRate, tenantCondition }];
  if (tenantCondition !== undefined)
    refuse('invalid_request', `${heading}: tenant_condition is for one view. Remove it from a table with tenants.`);
  return at(heading, () => tablesOfTenants(name, table)).map(([tenant, own]) => {
    const location = describeEntryLocation({ section: 'views', names: [name], tenant });
    return { ...at(location, () => viewEntryOf(filledIn(name, tenant.value), own)), tenant, byteRate };
  });
}

function viewEntryOf(name: string, table: EntryTable): ApplyEntry {
  const { topic, private: _private, description: _description, faults_of, ...others } = table;
  if (topic !== undefined) naming.checkView({ stream: '', name, topic });
  if (faults_of !== undefined) {
    naming.checkTopicName(name, 'name');
    checkOnlyFaults(others);
    return entryOf('views', [name], { ...table, filter: NO_RECORD });
  }
  if (topic === undefined) refuse('invalid_request', 'topic is required.');
  const lists = deliveryIn(table);
  if (table.saved !== undefined) checkListsOfSaved(lists);
  const whole = hidesFields(lists)
    ? { filter: EVERY_RECORD, ...table }
    : tableFormOf(lists)
      ? table
      : withoutLists(table);
  return { ...entryOf('views', [name], whole), lists, lacksFilter: (table.filter ?? table.saved) === undefined };
}

function entryOf(section: ApplyEntry['section'], names: string[], table: EntryTable): ApplyEntry {
  const { topic, private: isPrivate, generation, description, archived, saved, registry, filter, ...options } = table;
  const [name = '', groupTopic = '', group = ''] = names;
  if (section === 'filters') naming.checkFilterName(name);
  if (section === 'groups') naming.checkGroupKey({ stream: name, topic: groupTopic, group });
  naming.checkGeneration(generation ?? '');
  naming.checkDescription(description ?? '');
  const [option] = [...Object.keys(options), ...(description === undefined ? [] : ['description'])];
  if (filter === undefined && option !== undefined) refuse('invalid_request', `${option} needs a filter beside it.`);
  if (saved !== undefined && description !== undefined)
    refuse('invalid_request', `The description belongs in ${headingOf('filters', saved)}.`);
  if (section === 'views' && (filter ?? saved) === undefined)
    refuse('invalid_request', 'A view needs filter or saved.');
  const definition =
    filter === undefined ? undefined : definitionOf(options.dialect ?? EXPRESSION_DIALECT, filter, options);
  const jsonSchemas = jsonSchemasIn(options);
  return {
    section,
    names,
    topic,
    private: isPrivate,
    generation,
    description,
    archived,
    saved,
    definition,
    celVersion: options.cel_version,
    jsonSchemas,
    registry,
  };
}

/** Prefixes the message of a refusal, local or from the service, with the heading of the entry that caused it. */
export function withEntryLocation(heading: string, thrown: unknown): unknown {
  if (!(thrown instanceof Refusal || thrown instanceof ServiceError) || thrown.code === 'backend') return thrown;
  const { code, detail, filter_field } = thrown.problem;
  const location = filter_field ? `${heading} at ${filter_field}` : heading;
  const text = detail.startsWith(WHOLE_BODY) ? detail.replace(WHOLE_BODY, 'The table') : detail.replace(/^\//, '');
  return new Refusal({ code, detail: `${location}: ${text}` });
}

/** Saved filters come first, then groups, views and views of faults, each by name. */
export function inOrder<One extends ApplyEntry>(entries: ReadonlyMap<string, One>): [heading: string, entry: One][] {
  const keyOf = ({ section, names, definition }: ApplyEntry): string =>
    [section, definition?.faults_of === undefined ? 0 : 1, ...names].join('\0');
  return [...entries].sort(([, a], [, b]) => compareByCodePoint(keyOf(a), keyOf(b)));
}

type WrittenEntry = ApplyEntry & { readonly as_table?: 'none' };

/**
 * For an export: omits the filter text of a group or view if it equals that of the saved filter that it names. A view
 * whose owner has stated `as_table = "none"` says so, although its revision omits that value.
 */
export function exported(entry: ApplyEntry, entries: ReadonlyMap<string, ApplyEntry>): WrittenEntry {
  const { saved, definition } = entry;
  const latest = saved === undefined ? undefined : entries.get(headingOf('filters', saved))?.definition;
  const isNoTable = entry.statesAsTable && definition?.as_table === undefined;
  return {
    ...entry,
    ...(isSame(definition, latest) && { definition: undefined }),
    ...(isNoTable && { as_table: 'none' }),
  };
}

/** Returns the keys of an entry's table, without those that have their default. */
export function tableOf(entry: WrittenEntry): object {
  const { topic, private: isPrivate, generation, description, archived, saved, definition } = entry;
  const defaults: Record<string, unknown> = {
    ...(definition && definitionOf(definition.dialect, '', {})),
    dialect: EXPRESSION_DIALECT,
    filter: definition?.faults_of && definition.filter,
    generation: '',
    description: '',
    archived: false,
    private: false,
  };
  const members = Object.entries({
    topic,
    private: isPrivate,
    generation,
    description,
    archived,
    saved,
    ...definition,
    ...(entry.as_table && { as_table: entry.as_table }),
    tenant_condition: entry.tenantCondition,
    byte_rate: entry.byteRate,
  });
  return Object.fromEntries(members.filter(([key, value]) => value !== undefined && value !== defaults[key]));
}

export function linesOf(entry: WrittenEntry | undefined): string[] {
  return Object.entries(entry ? tableOf(entry) : {}).map(([key, value]) => `${key} = ${tomlValue(value)}`);
}
