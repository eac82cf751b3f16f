/**
 * Knows the events of a change feed, such as Debezium's: `{"before": …, "after": …, "op": "u"}`. Both images are the
 * same row, but an insert has no old row and a delete may have no new one. So a sample can lack one of them altogether.
 */
import { type ChangeFeed, DEBEZIUM, feedOf, GOLDENGATE_DELETE } from '../../../core/record/change-feeds.js';
import type { Content, Image, Member } from './field-tree.js';

/** Beside one of these, Debezium's images may be left out instead of being null. */
const OPERATIONS: readonly string[] = [DEBEZIUM.updateMark, GOLDENGATE_DELETE].flatMap(({ path }) => path);

/** What MongoDB's `updateDescription` has where it isn't null. */
const UPDATE_DESCRIPTION: Content = {
  isImplied: true,
  members: () =>
    ['removedFields', 'updatedFields', 'truncatedArrays'].map((name) => ({
      name,
      contents: [{ isEmpty: true }],
      isFilled: false,
    })),
};

/** Only for a record's members. A schema's would never end if a type contains itself. */
export function feedIn(members: readonly Member[]): ChangeFeed | undefined {
  const has = (among: readonly Member[], [first, ...rest]: readonly string[]): boolean => {
    const member = among.find(({ name }) => name === first);
    return member !== undefined && (rest.length === 0 || has(member.contents[0]?.members?.() ?? [], rest));
  };
  return feedOf((path) => has(members, path));
}

/**
 * Takes the members of one object or type. If they are a change event, this marks its images, and an image that is null
 * or incomplete gets the fields of the other as implied ones. It also marks the feed's metadata.
 */
export function withImages(members: readonly Member[], feed: ChangeFeed = DEBEZIUM): readonly Member[] {
  if (feed.row === undefined || feed.oldRow === undefined) return withImages(members);
  const names = { before: feed.oldRow, after: feed.row };
  const named = (wanted: string): Member | undefined => members.find(({ name }) => name === wanted);
  const [before, after] = [named(names.before), named(names.after)];
  const row = [after, before].find(isRow);
  if (row === undefined || (feed === DEBEZIUM && !(before && after) && !OPERATIONS.some(named))) return members;
  // The rows of a list have the same columns.
  const shown = feed.hasRowLists ? row.contents.slice(0, 1) : row.contents;
  const implied = shown.map((content) => ({ ...content, isImplied: true }));
  const extent = feed.oldRows?.extent;
  const imageOf = (image: Exclude<Image, 'changes'>, own: Member | undefined): Member => {
    if (own === undefined || own.contents.every(({ isEmpty, isImplied }) => isEmpty || isImplied)) {
      const isFilled = own?.isFilled ?? false;
      return { ...own, name: names[image], image, contents: implied, isFilled, mayNeverCome: extent === 'optional' };
    }
    const isPartial = image === 'before' && extent === 'changed';
    return { ...own, image, contents: isPartial ? [...own.contents, ...implied] : own.contents };
  };
  const marked = (member: Member): Member => {
    if (member.name === 'updateDescription') return asChanges(member, implied);
    return feed.metadata.includes(member.name) ? asMetadata(member, feed, named('source')) : member;
  };
  const others = members.filter((member) => member !== before && member !== after);
  return [imageOf('before', before), imageOf('after', after), ...others.map(marked)];
}

/** An update of MongoDB repeats each changed field in `updatedFields`, so any field of the row may come there. */
function asChanges(description: Member, row: readonly Content[]): Member {
  const contents = description.contents.map((content) => (content.isEmpty ? UPDATE_DESCRIPTION : content));
  return withEachMember({ ...description, contents, image: 'changes' }, (member) =>
    member.name === 'updatedFields' ? { ...member, image: 'changes', contents: [...member.contents, ...row] } : member,
  );
}

/** A statement has the row's values in it. An event with Debezium's images is Debezium's only if it names a connector. */
function asMetadata(block: Member, feed: ChangeFeed, source: Member | undefined): Member {
  // Not asked before it is needed, because `source` may have the event's own type.
  let isKnown = feed === DEBEZIUM ? undefined : true;
  return withEachMember(block, (member) => {
    isKnown ??= source?.contents.some(({ members }) => members?.().some(({ name }) => name === 'connector'));
    return { ...member, isMetadata: isKnown && !feed.statements.some((path) => path.at(-1) === member.name) };
  });
}

function withEachMember(outer: Member, change: (member: Member) => Member): Member {
  const changed = (content: Content): Content => {
    const { members } = content;
    return members === undefined ? content : { ...content, members: () => members().map(change) };
  };
  return { ...outer, contents: outer.contents.map(changed) };
}

function isRow(member: Member | undefined): boolean {
  return member?.contents.some(({ members, isEmpty, isImplied }) => members && !isEmpty && !isImplied) ?? false;
}
