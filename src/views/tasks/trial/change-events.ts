/**
 * Recognizes change data capture (CDC) events, such as Debezium's `{"before": …, "after": …, "op": "u"}`, for the check
 * of a view's `keep`, `hide` and `hash` lists. `before` and `after` are the two "images" of one database row.
 *
 * An insert has no old row and a delete may have no new row, so the sampled records may never show one image. That
 * image is then given the other image's fields, marked as "implied". So a view that hides only `after.email` is found
 * to deliver `before.email`, even if the sample has only inserts.
 */
import { type ChangeFeed, DEBEZIUM, feedOf, GOLDENGATE_DELETE } from '../../../core/record/change-feeds.js';
import type { Content, Image, Member } from './field-tree.js';

/** The operation fields, `op` and `op_type`. An object with one is a change event even if it omits an image. */
const OPERATIONS: readonly string[] = [DEBEZIUM.updateMark, GOLDENGATE_DELETE].flatMap(({ path }) => path);

/** Where an update of MongoDB repeats the fields that it changed. */
export const CHANGED_FIELDS: readonly string[] = ['updateDescription', 'updatedFields'];

/** The fields of MongoDB's `updateDescription`, assumed for events in which it is null. */
const UPDATE_DESCRIPTION: Content = {
  isImplied: true,
  members: () =>
    ['removedFields', 'updatedFields', 'truncatedArrays'].map((name) => ({
      name,
      contents: [{ isEmpty: true }],
      isFilled: false,
    })),
};

/**
 * Returns the CDC format (Debezium, Canal, …) of an object with these members, if any. Pass only the members of a
 * record: with those of a recursive schema, the search would never end.
 */
export function feedIn(members: readonly Member[]): ChangeFeed | undefined {
  const has = (among: readonly Member[], [first, ...rest]: readonly string[]): boolean => {
    const member = among.find(({ name }) => name === first);
    return member !== undefined && (rest.length === 0 || has(member.contents[0]?.members?.() ?? [], rest));
  };
  return feedOf((path) => has(members, path));
}

/**
 * Takes the members of one object or schema type, and returns them unchanged unless they form a change event. In an
 * event, it marks the two images and the connector's metadata, such as the fields of `source`. An image that is null or
 * incomplete gets the other image's fields as implied fields.
 */
export function withImages(members: readonly Member[], feed: ChangeFeed = DEBEZIUM): readonly Member[] {
  if (feed.row === undefined || feed.oldRow === undefined) return withImages(members);
  const names = { before: feed.oldRow, after: feed.row };
  const named = (wanted: string): Member | undefined => members.find(({ name }) => name === wanted);
  const [before, after] = [named(names.before), named(names.after)];
  const row = [after, before].find(isRow);
  if (row === undefined || (feed === DEBEZIUM && !(before && after) && !OPERATIONS.some(named))) return members;
  // Canal's images are lists of rows. All rows have the same columns, so the first row is enough.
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
    if (member.name === CHANGED_FIELDS[0]) return asChanges(member, implied);
    return feed.metadata.includes(member.name) ? asMetadata(member, feed, named('source')) : member;
  };
  const others = members.filter((member) => member !== before && member !== after);
  return [imageOf('before', before), imageOf('after', after), ...others.map(marked)];
}

/** A MongoDB update repeats each changed field in `updatedFields`, so any field of the row may appear there. */
function asChanges(description: Member, row: readonly Content[]): Member {
  const contents = description.contents.map((content) => (content.isEmpty ? UPDATE_DESCRIPTION : content));
  return withEachMember({ ...description, contents, image: 'changes' }, (member) =>
    member.name === CHANGED_FIELDS[1]
      ? { ...member, image: 'changes', contents: [...member.contents, ...row] }
      : member,
  );
}

/**
 * Marks the members of a block such as `source` as metadata, except an SQL statement, which contains row values. Other
 * tools write `before` and `after` too, so Debezium's blocks are only marked if `source.connector` exists.
 */
function asMetadata(block: Member, feed: ChangeFeed, source: Member | undefined): Member {
  // Look into `source` lazily: in a schema it may have the event's own type, which would recurse without end.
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
