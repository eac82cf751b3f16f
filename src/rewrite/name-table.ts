/** Finds a name by its UTF-8 in a record, without making a text of it. */

export interface TableName {
  readonly name: string;
  /** If true, `name` is in lower case, and stands for all its spellings. */
  readonly ignoresCase: boolean;
}

export class NameTable<Entry extends TableName> {
  private readonly byLength: ({ readonly utf8: Uint8Array; readonly entry: Entry }[] | undefined)[] = [];

  constructor(entries: readonly Entry[]) {
    for (const entry of entries) {
      const utf8 = new TextEncoder().encode(entry.name);
      (this.byLength[utf8.length] ??= []).push({ utf8, entry });
    }
  }

  /** Returns the first entry with the name at `start`…`end`. */
  find(bytes: Uint8Array, start: number, end: number): Entry | undefined {
    const { byLength } = this;
    const candidates = end - start < byLength.length ? byLength[end - start] : undefined;
    if (candidates === undefined) return undefined;
    for (const { utf8, entry } of candidates) if (isAt(utf8, entry.ignoresCase, bytes, start)) return entry;
    return undefined;
  }
}

function isAt(name: Uint8Array, ignoresCase: boolean, bytes: Uint8Array, start: number): boolean {
  for (let at = 0; at < name.length; at++) {
    const byte = bytes[start + at]!;
    const isUpperCase = byte >= 0x41 && byte <= 0x5a;
    if ((ignoresCase && isUpperCase ? byte | 0x20 : byte) !== name[at]) return false;
  }
  return true;
}
