/**
 * Knows the events of a change stream, such as Debezium's: `{"before": …, "after": …, "op": "u"}`. Both images are the
 * same row, but an insert has no `before` and a delete no `after`. So a sample can lack one of them altogether.
 */
import type { Image, Member } from './field-tree.js';

/** Debezium's name and GoldenGate's. Beside one, an image may be left out instead of being null. */
const OPERATIONS: readonly string[] = ['op', 'op_type'];

/**
 * Takes the members of one object or type. If they are a change event, this marks its images, and an image that is null
 * gets the fields of the other as implied ones.
 */
export function withImages(members: readonly Member[]): readonly Member[] {
  const named = (wanted: string): Member | undefined => members.find(({ name }) => name === wanted);
  const [before, after] = [named('before'), named('after')];
  const row = [after, before].find(isRow);
  if (row === undefined || (!(before && after) && !OPERATIONS.some(named))) return members;
  const imageOf = (image: Image, own: Member | undefined): Member => {
    if (own !== undefined && !own.contents.every(({ isEmpty, isImplied }) => isEmpty || isImplied))
      return { ...own, image };
    const contents = row.contents.map((content) => ({ ...content, isImplied: true }));
    return { ...own, name: image, image, contents, isFilled: own?.isFilled ?? false };
  };
  const others = members.filter((member) => member !== before && member !== after);
  return [imageOf('before', before), imageOf('after', after), ...others];
}

function isRow(member: Member | undefined): boolean {
  return member?.contents.some(({ members, isEmpty, isImplied }) => members && !isEmpty && !isImplied) ?? false;
}
