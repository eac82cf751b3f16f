/** `winnow view history`: each change of a view, what it changed, and where the groups stood. */
import type { View } from '../../client/view.js';
import type { HistoryEntry, OffsetSnapshot } from '../../wire/view-history.js';
import { shown } from '../terminal-text.js';
import { memberLines, type PrintedMember, timeText } from './service-command.js';

type Definition = NonNullable<HistoryEntry['definition']>;

/** More don't fit a few lines. */
const OFFSETS_SHOWN_MAX = 24;

const KIND_TEXTS: Readonly<Record<HistoryEntry['kind'], string>> = {
  create: 'created',
  change: 'changed',
  rewind: 'group rewound',
};

/** Returns what `--json` prints, and the lines for a person. The newest change is last, next to the prompt. */
export async function showHistory({ view }: { readonly view: View }): Promise<[reply: object, lines: string[]]> {
  const { changes } = await view.history();
  const first = changes[0]?.number ?? 1;
  const lines = changes.flatMap((entry, at) => {
    const { number, kind, at_micros, author, after_gap } = entry;
    const members: PrintedMember[] = [
      ...(kind === 'rewind' ? rewindMembers(entry) : filterMembers(entry, changes[at - 1]?.definition)),
      ...snapshotMembers(entry),
      ['note', after_gap && 'Other filters may have run before this one, without a record.'],
    ];
    return [
      shown(`Change ${number}: ${KIND_TEXTS[kind]} ${timeText(at_micros)}${author ? ` by ${author}` : ''}`),
      ...memberLines(members).map((line) => `  ${line}`),
      '',
    ];
  });
  const removed = first > 1 ? ` The changes before ${first} are no longer kept.` : '';
  return [{ changes }, [...lines, `Offsets are PARTITION:OFFSET, from just before each change.${removed}`]];
}

function filterMembers(entry: HistoryEntry, before: Definition | undefined): PrintedMember[] {
  const { definition, dropped, filter_id, revision } = entry;
  const named: PrintedMember = ['revision', `${revision} of filter ${filter_id}`];
  if (definition === undefined)
    return [named, ['filter', dropped ? 'unknown: it has been dropped' : 'not shown without the grant filter:read']];
  const parts = partsOf(definition);
  if (before === undefined) return [named, ...parts];
  const old = partsOf(before);
  const changed = [...new Set([...old.keys(), ...parts.keys()])].filter((name) => old.get(name) !== parts.get(name));
  if (changed.length === 0)
    return [
      named,
      ['filter', `the same${before.options === definition.options ? '' : ', with other schemas or hashes'}`],
    ];
  const sidesOf = (name: string): PrintedMember[] => [
    [`- ${name}`, old.get(name)],
    [`+ ${name}`, parts.get(name)],
  ];
  return [named, ...changed.flatMap(sidesOf)];
}

/** The text of a view of faults is only a placeholder. */
function partsOf({ filter_text, dialect, beside }: Definition): Map<string, string> {
  const { faults_of } = beside;
  const parts = Object.entries(faults_of === undefined ? { filter: filter_text, dialect, ...beside } : { faults_of });
  return new Map(parts.map(([name, value]) => [name, typeof value === 'string' ? value : JSON.stringify(value)]));
}

function rewindMembers({ rewind }: HistoryEntry): PrintedMember[] {
  return [['moved', rewind && `${rewind.group} back to change ${rewind.to_change}: ${offsetsText(rewind.offsets)}`]];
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

function offsetsText(offsets: OffsetSnapshot['end_offsets'], floors: readonly number[] = []): string {
  const known = [...offsets.entries()].filter(([, offset]) => offset !== null);
  const texts = known
    .slice(0, OFFSETS_SHOWN_MAX)
    .map(([partition, offset]) => `${partition}:${offset}${floors.includes(partition) ? ' (floor)' : ''}`);
  return texts.join(' ') + (known.length > texts.length ? ` and ${known.length - texts.length} more in --json` : '');
}
