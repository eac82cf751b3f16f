/**
 * Reads `auth.groups` and `auth.clients`, which give roles and grants to the user groups or the client id named in an
 * identity provider's token (docs/operating/single-sign-on.md). Each setting is a table and not a list, because a name
 * can hold any character: an LDAP name has commas and spaces. An environment variable gives the table as JSON.
 */
import { type Grant, joinGrants } from '../core/access/grant.js';
import { readWords } from './grant.js';
import { isFault, type SettingFault, shown } from './setting.js';

/** By the group's exact name, or by the client id. */
export type GroupGrants = ReadonlyMap<string, Grant>;

/** A request may try the grants of each of its groups, at about a microsecond each. */
export const GROUPS_MAX = 1024;

const TABLE_FORM =
  'expected a table of names and roles, such as { "Team A" = "searcher:kafka/orders*" }, or in a variable the JSON ' +
  '{"Team A": "searcher:kafka/orders*"}';

/** Returns what a member of all these groups may do, with its `own` grant. A group that isn't in the table gives nothing. */
export function grantOfGroups(table: GroupGrants, groups: readonly string[], own?: Grant): Grant {
  return joinGrants([...new Set(groups)].flatMap((group) => table.get(group) ?? []).concat(own ?? []));
}

export function readGroupGrants(given: unknown, kind: 'group' | 'client' = 'group'): GroupGrants | SettingFault {
  const table = typeof given === 'string' ? tableIn(given) : given;
  if (typeof table !== 'object' || table === null || Array.isArray(table) || table instanceof Date) {
    return { fault: TABLE_FORM };
  }
  const entries = Object.entries(table);
  if (entries.length > GROUPS_MAX) return { fault: `at most ${GROUPS_MAX} are allowed, given ${entries.length}` };
  const grants = new Map<string, Grant>();
  for (const [group, value] of entries) {
    const grant = readEntry(value, kind);
    if (isFault(grant)) return { fault: `${kind} ${shown(group)}: ${grant.fault}` };
    grants.set(group, grant);
  }
  return grants;
}

function tableIn(text: string): unknown {
  try {
    return text === '' ? {} : JSON.parse(text);
  } catch {
    return undefined;
  }
}

function readEntry(value: unknown, kind: string): Grant | SettingFault {
  const texts: unknown[] = Array.isArray(value) ? value : [value];
  if (!texts.every((text) => typeof text === 'string')) {
    // TOML reads the bare key `data.eu` as a table in a table.
    return { fault: 'expected roles and grants as strings, and quotes around a name with a dot' };
  }
  const words = texts.join(' ').match(/\S+/g);
  return words === null ? { fault: `the ${kind} gets nothing: add a role, or remove it` } : readWords(words, 0);
}
