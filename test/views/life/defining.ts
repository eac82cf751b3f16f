/** The ways in which a user gives a view a definition: a request, the commands, a file for `winnow apply`, and a program. */
import { writeFileSync } from 'node:fs';
import { type ServiceError, Winnow } from '../../../src/client/client.js';
import { Connection } from '../../../src/client/connection.js';
import {
  type Definition,
  differences,
  PROPERTIES,
  type PropertyName,
  TENANT,
  USUAL,
  writtenValue,
} from './definition.js';
import type { Life } from './life.js';
import type { Outcome } from './site.js';

/** The properties of a view that a saved filter doesn't have. */
const OF_THE_VIEW: readonly PropertyName[] = ['saved', 'private', 'tenant', 'byte_rate'];
export const DELIVERY: readonly PropertyName[] = ['keep', 'hide', 'hash', 'hash_context', 'as_table'];

function flagsOf(definition: Definition, names: readonly PropertyName[]): string[] {
  return names.flatMap((name) => {
    const [value, flag] = [writtenValue(name, definition), PROPERTIES[name].flags[0]!];
    return value === undefined || value === false ? [] : value === true ? [flag] : [flag, String(value)];
  });
}

/** Returns the properties that a new view must be told. */
function unusualIn(definition: Definition): PropertyName[] {
  return [...new Set(['filter' as const, ...differences(definition, USUAL)])];
}

/** Saves the definition's filter under a new name, and returns the flags that choose it. */
async function savedFlags(life: Life, definition: Definition): Promise<string[]> {
  const name = `${life.base}-${life.savedFilters.length}`;
  // A saved filter validates all records unless it says otherwise.
  const options = new Set([...unusualIn(definition).filter((one) => !OF_THE_VIEW.includes(one)), 'validate' as const]);
  await life.must('filter', 'register', name, ...flagsOf(definition, [...options]));
  life.savedFilters.push(name);
  return ['--saved', name];
}

/** The name may have had a narrower view, so a command has `--widen`. A view of change events must state `as_table`. */
export async function create(life: Life, definition: Definition, by: 'request' | 'command'): Promise<void> {
  if (definition.tenant) return void (await life.must('apply', fileOf(life, definition, ['as_table']), '--widen'));
  if (by === 'request' && !definition.saved) return put(life, '', definition, ['as_table'], true);
  const names = unusualIn(definition).filter((name) => !definition.saved || OF_THE_VIEW.includes(name));
  const saved = definition.saved ? await savedFlags(life, definition) : [];
  await life.must(
    'view',
    'create',
    life.view,
    '--topic',
    life.base,
    ...flagsOf(definition, [...new Set([...names, 'as_table' as const])]),
    ...saved,
    '--widen',
  );
}

export function changeByRequest(life: Life, next: Definition, widen: boolean): Promise<Outcome> {
  return outcomeOf(put(life, '?replace=true', next, differences(life.model.definition, next), widen), []);
}

async function put(
  life: Life,
  query: string,
  definition: Definition,
  changed: readonly PropertyName[],
  widen: boolean,
): Promise<void> {
  const { filter, ...others } = keysOf(definition, [...unusualIn(definition), ...changed]);
  const rate = 'byte_rate' in others && { byte_rate: definition.byte_rate || null };
  const body = { topic: life.base, dialect: 'cel', filter_text: filter, ...others, ...rate, widen };
  life.diary.push(`PUT ${query} ${JSON.stringify(body)}`);
  const connection = new Connection({ address: life.site.service.address, onWarning: () => undefined });
  const path = `/v1/views/${life.view}${query}`;
  await overruling((overrule) => connection.sendWithRetries({ method: 'PUT', path, body: { ...body, overrule } }));
}

/** Does what `--yes` does: if the service refuses the change for mistakes that can be overruled, sends it again. */
function overruling(send: (overrule?: readonly string[]) => Promise<unknown>): Promise<unknown> {
  return send().catch((thrown: ServiceError) =>
    thrown.problem?.overrule ? send(thrown.problem.overrule) : Promise.reject(thrown),
  );
}

function keysOf(definition: Definition, names: Iterable<PropertyName>): Record<string, unknown> {
  return Object.fromEntries([...names].map((name) => [name, writtenValue(name, definition)]));
}

function outcomeOf(change: Promise<unknown>, warnings: readonly unknown[]): Promise<Outcome> {
  return change.then(
    () => ({ code: 0, out: '', said: JSON.stringify(warnings) }),
    (thrown: Error) => ({ code: 2, out: '', said: thrown.message }),
  );
}

/** Names only what changes. */
export async function changeByCommand(life: Life, next: Definition, widen: boolean): Promise<Outcome> {
  const present = life.model.definition;
  const changed = differences(present, next);
  const isNewFilter = changed.some((name) => name !== 'byte_rate');
  const flags =
    next.saved && isNewFilter
      ? await savedFlags(life, next)
      : flagsOf(next, present.saved && isNewFilter ? [...new Set(['filter' as const, ...changed])] : changed);
  const leaving = changed.includes('tenant') ? ['--leave-tenant', ...flagsOf(next, ['filter'])] : [];
  return life.run('view', 'change', life.view, ...flags, ...leaving, ...(widen ? ['--widen'] : []));
}

export function changeByFile(life: Life, next: Definition, widen: boolean): Promise<Outcome> {
  return life.run('apply', fileOf(life, next, differences(life.model.definition, next)), ...(widen ? ['--widen'] : []));
}

/** A program names the filter and repeats the lists, but knows nothing of the other options. Returns the warnings. */
export async function changeByProgram(life: Life, next: Definition, widen: boolean): Promise<Outcome> {
  const warnings: unknown[] = [];
  const winnow = new Winnow({ address: life.site.service.address, onWarning: (one) => void warnings.push(one) });
  const names = unusualIn(next).filter((name) => name === 'filter' || DELIVERY.includes(name));
  const filter = { dialect: 'cel', ...keysOf(next, names) };
  life.diary.push(`view.change(${JSON.stringify(filter)})`);
  return outcomeOf(
    overruling((overrule) => winnow.view(life.view).change(filter as never, { widen, overrule })),
    warnings,
  );
}

/** A list that is to end must be given as empty, so the file also has the properties in `changed`. */
function fileOf(life: Life, definition: Definition, changed: readonly PropertyName[] = []): string {
  const { tenant, filter, hash, byte_rate } = definition;
  const own = { ...definition, filter: filter.filter((one) => !tenant || one !== TENANT.condition) };
  // A tenant's hashes would otherwise get its name as their context.
  const names = new Set([...unusualIn(definition), ...changed, ...(hash.length > 0 ? ['hash_context' as const] : [])]);
  if (byte_rate === 0) names.delete('byte_rate');
  const keys = {
    topic: life.base,
    ...(tenant && { tenant_field: TENANT.field, tenants: [TENANT.name] }),
    ...keysOf(own, names),
  };
  const lines = Object.entries(keys).flatMap(([key, value]) =>
    value === undefined ? [] : `${key} = ${JSON.stringify(value)}`,
  );
  const heading = `[views."${tenant ? life.view.replace(TENANT.name, '{tenant}') : life.view}"]`;
  life.diary.push(`The file: ${[heading, ...lines].join(', ')}`);
  const path = life.site.newPath('toml');
  writeFileSync(path, [heading, ...lines, ''].join('\n'));
  return path;
}
