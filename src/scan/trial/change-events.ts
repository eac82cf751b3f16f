/**
 * Knows the events of a change stream, such as Debezium's: `{"before": …, "after": …, "op": "u"}`. Both images are the
 * same row, but an insert has no `before` and a delete no `after`. So a sample can lack one of them altogether.
 */
import type { Content, Image, Member } from './field-tree.js';

/** Debezium's name and GoldenGate's. Beside one, an image may be left out instead of being null. */
const OPERATIONS: readonly string[] = ['op', 'op_type'];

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

/**
 * Takes the members of one object or type. If they are a change event, this marks its images, and an image that is null
 * gets the fields of the other as implied ones. It also marks Debezium's metadata.
 */
export function withImages(members: readonly Member[]): readonly Member[] {
  const named = (wanted: string): Member | undefined => members.find(({ name }) => name === wanted);
  const [before, after] = [named('before'), named('after')];
  const row = [after, before].find(isRow);
  if (row === undefined || (!(before && after) && !OPERATIONS.some(named))) return members;
  const implied = row.contents.map((content) => ({ ...content, isImplied: true }));
  const imageOf = (image: Image, own: Member | undefined): Member => {
    if (own !== undefined && !own.contents.every(({ isEmpty, isImplied }) => isEmpty || isImplied))
      return { ...own, image };
    return { ...own, name: image, image, contents: implied, isFilled: own?.isFilled ?? false };
  };
  const source = named('source');
  const marked = (member: Member): Member => {
    if (member.name === 'updateDescription') return asChanges(member, implied);
    return source && (member === source || member.name === 'transaction') ? asMetadata(member, source) : member;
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

/** MySQL's `source.query` is the statement, with the row's values in it. */
function asMetadata(block: Member, source: Member): Member {
  // Not asked before it is needed, because `source` may have the event's own type.
  let isDebezium: boolean | undefined;
  return withEachMember(block, (member) => {
    isDebezium ??= source.contents.some(({ members }) => members?.().some(({ name }) => name === 'connector'));
    return { ...member, isMetadata: isDebezium && member.name !== 'query' };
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
