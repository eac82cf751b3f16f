/** `winnow view history` lists each change of a view, with what changed and the groups' offsets at that time. */
import { changedParts, partsOf, writtenProperties } from '../../server/catalog/views/definition.js';
import type { View } from '../../client/view.js';
import type { HistoryEntry, OffsetSnapshot } from '../../api/view-history.js';
import { shown } from '../terminal-text.js';
import { memberLines, type PrintedMember, timeText } from './service-command.js';

/** More offsets than this don't fit on a few lines. */
const OFFSETS_SHOWN_MAX = 24;

const KIND_TEXTS: Readonly<Record<HistoryEntry['kind'], string>> = {
  create: 'created',
  change: 'changed',
  rewind: 'group rewound',
};

/** Returns what `--json` prints, and the lines for a person. The newest change is last, next to the prompt. */
export async function showHistory({ view }: { readonly view: View }): Promise<[reply: object, lines: string[]]> {
  const history = await view.history();
  const { changes, past_drifts = [] } = history;
  const first = changes[0]?.number ?? 1;
  const lines = changes.flatMap((entry, at) => {
    const { number, kind, at_micros, author, after_gap } = entry;
    const before = changes.slice(0, at).findLast((one) => one.kind !== 'rewind');
    const lost = number - (changes[at - 1]?.number ?? number - 1) - 1;
    const members: PrintedMember[] = [
      ...(kind === 'rewind' ? rewindMembers(entry) : definitionMembers(entry, before)),
      ...snapshotMembers(entry),
      ['note', after_gap && 'Other filters may have run before this one, without a record.'],
      ['note', lost > 0 ? `Entries before this one are no longer kept: ${lost}. None changed the filter.` : undefined],
    ];
    return [
      shown(`Change ${number}: ${KIND_TEXTS[kind]} ${timeText(at_micros)}${author ? ` by ${author}` : ''}`),
      ...memberLines(members).map((line) => `  ${line}`),
      '',
    ];
  });
  const removed = first > 1 ? ` The changes before ${first} are no longer kept.` : '';
  // Schema drift: a producer renamed or removed a field that the view tests or hides.
  const drifts = past_drifts.flatMap(({ detail }) => [...memberLines([['past drift', detail]]), '']);
  return [history, [...drifts, ...lines, `Offsets are PARTITION:OFFSET, from just before each change.${removed}`]];
}

function definitionMembers(entry: HistoryEntry, before: HistoryEntry | undefined): PrintedMember[] {
  const { definition, dropped, properties } = entry;
  const textOf = (value: unknown): string | undefined => (typeof value === 'string' ? value : JSON.stringify(value));
  if (definition === undefined)
    return [
      ['filter', dropped ? 'unknown: it has been dropped' : 'not shown without the grant filter:read'],
      ...writtenProperties(properties ?? {}).map(([name, value]): PrintedMember => [name, textOf(value)]),
    ];
  const parts = partsOf(definition, properties);
  if (before?.definition === undefined) return Array.from(parts, ([name, value]) => [name, textOf(value)]);
  // An earlier release didn't record the view's properties. If either entry lacks them, don't show them as changed.
  const old = partsOf(before.definition, properties && (before.properties ?? properties));
  const changed = changedParts(old, parts);
  if (changed.length === 0)
    return [
      ['filter', `the same${before.definition.options === definition.options ? '' : ', with other schemas or hashes'}`],
    ];
  return changed.flatMap((name): PrintedMember[] => [
    [`- ${name}`, textOf(old.get(name))],
    [`+ ${name}`, textOf(parts.get(name))],
  ]);
}

function rewindMembers({ rewind }: HistoryEntry): PrintedMember[] {
  if (rewind === undefined) return [];
  const target = rewind.since_micros === undefined ? `change ${rewind.to_change}` : timeText(rewind.since_micros);
  return [['moved', `${rewind.group} back to ${target}: ${offsetsText(rewind.offsets)}`]];
}

function snapshotMembers({ snapshot, inferred, kind }: HistoryEntry): PrintedMember[] {
  if (snapshot === undefined) return [['offsets', `unknown${inferred ? ': an earlier release made this change' : ''}`]];
  const { groups, incomplete, end_offsets } = snapshot;
  return [
    ...groups.map(({ group, has_members, offsets, floor_partitions }): PrintedMember => {
      const where = offsetsText(offsets, floor_partitions) || 'no commit';
      return ['group', `${group}, ${has_members ? 'running' : 'no members'}: ${where}`];
    }),
    ['groups', groups.length === 0 && incomplete === undefined && kind === 'change' ? 'none' : undefined],
    ['offsets', incomplete && `unknown${groups.length > 0 ? ' for other groups' : ''}. ${incomplete}`],
    ['log end', offsetsText(end_offsets) || 'unknown'],
  ];
}

/** `floors` are the partitions in which a release up to 0.9.0 stored where the group began, as it had no commit. */
function offsetsText(offsets: OffsetSnapshot['end_offsets'], floors: readonly number[] = []): string {
  const known = [...offsets.entries()].filter(([, offset]) => offset !== null);
  const texts = known
    .slice(0, OFFSETS_SHOWN_MAX)
    .map(([partition, offset]) => `${partition}:${offset}${floors.includes(partition) ? ' (floor)' : ''}`);
  return texts.join(' ') + (known.length > texts.length ? ` and ${known.length - texts.length} more in --json` : '');
}
