/**
 * Reads `auth.groups` and `auth.clients`, which give roles and grants to the user groups or the client id named in an
 * identity provider's token (docs/operating/single-sign-on.md). Each setting is a table and not a list, because a name
 * can hold any character: an LDAP name has commas and spaces. An environment variable gives the table as JSON.
 */
import { type Grant, joinGrants } from '../core/access/grant.js';
import { tryParseJson } from '../core/json/is-json.js';
import { readWords } from './grant.js';
import { isFault, type SettingFault, shown } from './setting.js';

/** By the group's exact name, or by the client id. */
export type GroupGrants = ReadonlyMap<string, Grant>;

/** A request may try the grants of each of its groups, at about a microsecond each. */
export const GROUPS_MAX = 1024;

const TABLE_FORM =
  'expected a table of names and roles, such as { "Team A" = "searcher:kafka/orders*" }, or in a variable the JSON ' +
  '{"Team A": "searcher:kafka/orders*"}';

/** Stands for an invalid entry. That entry may have been meant to deny something, so it cancels all other grants. */
const INVALID: Grant = joinGrants([]);

/** Returns what a member of all these groups may do, with its `own` grant. A group that isn't in the table gives nothing. */
export function grantOfGroups(table: GroupGrants, groups: readonly string[], own?: Grant): Grant {
  const grants = [...new Set(groups)].flatMap((group) => table.get(group) ?? []).concat(own ?? []);
  return grants.includes(INVALID) ? INVALID : joinGrants(grants);
}

export function readGroupGrants(given: unknown, kind: 'group' | 'client' = 'group'): GroupGrants | SettingFault {
  const { table, faults } = usableGroupGrants(given, kind);
  return faults.length === 0 ? table : { fault: faults[0]! };
}

/** Like {@link readGroupGrants}, but always returns a table. Callers that an invalid entry applies to get no rights. */
export function usableGroupGrants(given: unknown, kind: 'group' | 'client'): { table: GroupGrants; faults: string[] } {
  const written = typeof given === 'string' ? tryParseJson(given || '{}') : given;
  const table = new Map<string, Grant>();
  if (!isTable(written)) return { table, faults: [TABLE_FORM] };
  const entries = Object.entries(written);
  const faults = entries.length > GROUPS_MAX ? [`at most ${GROUPS_MAX} are allowed, given ${entries.length}`] : [];
  for (const [index, [group, value]] of entries.entries()) {
    const grant = index < GROUPS_MAX ? readEntry(value, kind) : INVALID;
    if (isFault(grant)) faults.push(`${kind} ${shown(group)}: ${grant.fault}`);
    for (const name of possibleNames(group, value))
      table.set(name, isFault(grant) || table.has(name) ? INVALID : grant);
  }
  return { table, faults };
}

/** For a file with a mistake, which may hide an entry: marks each denial of `before` that `table` lacks as invalid. */
export function withLostDenials(table: GroupGrants, before: GroupGrants): GroupGrants {
  const denials = [...before].filter(([, grant]) => grant === INVALID || grant.permissions.some((one) => one.isDenied));
  return new Map([...denials.map(([name]) => [name, INVALID] as const), ...table]);
}

function isTable(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Date);
}

/** Returns the names that an entry may be meant for. `data = { eu = "…" }` is also how TOML reads `data.eu = "…"`. */
function possibleNames(name: string, value: unknown): string[] {
  const inner = isTable(value) ? Object.entries(value) : [];
  return [name, ...inner.flatMap(([key, one]) => possibleNames(`${name}.${key}`, one))];
}

function readEntry(value: unknown, kind: string): Grant | SettingFault {
  const texts: unknown[] = Array.isArray(value) ? value : [value];
  if (!texts.every((text) => typeof text === 'string')) {
    return { fault: 'expected roles and grants as strings, and quotes around a name with a dot' };
  }
  const words = texts.join(' ').match(/\S+/g);
  return words === null ? { fault: `the ${kind} gets nothing: add a role, or remove it` } : readWords(words, 0);
}
