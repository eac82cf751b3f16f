/** Finds the list that holds a document's records, to advise `--each`. It is a guess, so it never decides what is read. */
import { isJson } from '../../core/json/is-json.js';
import { shellWord } from '../../core/shell-word.js';
import { eachText } from './each-path.js';
import { STEP_BYTES } from './limits.js';

/** A key with its colon, another string, a list that begins with an object, or any other bracket. */
const TOKEN = /("[^"\\]*(?:\\.[^"\\]*)*"?)(\s*:)?|\[(?=\s*\{)()|[[\]{}]/g;

/** Exports keep their records within a few levels: Elasticsearch's are in `hits.hits`. */
const DEPTH_MAX = 4;
/** A longer key is probably data, and would give a path that nobody would type. */
const KEY_LENGTH_MAX = 64;

export interface InnerList {
  readonly keys: readonly string[];
  /** True if the list takes up over half of the examined part of the document. */
  readonly isMost: boolean;
}

/** Returns the longest list of objects in the first line of `bytes`, which may be cut off. */
export function innerListOf(bytes: Uint8Array): InnerList | undefined {
  const [text = ''] = new TextDecoder().decode(bytes.subarray(0, STEP_BYTES)).trimStart().split('\n', 1);
  if (!text.startsWith('{')) return undefined;
  /** The latest key of each open object, and undefined for a list. */
  const open: (string | undefined)[] = [];
  const lists: { keys: string[]; start: number; end: number }[] = [];
  for (const { 0: token, 1: quoted, 2: colon, 3: ofObjects, index } of text.matchAll(TOKEN)) {
    if (quoted !== undefined) {
      if (colon !== undefined) open[open.length - 1] = quoted;
    } else if (token === '[' || token === '{') {
      if (ofObjects !== undefined && open.length <= DEPTH_MAX && open.every(isUsable))
        lists.push({ keys: open.map((key) => JSON.parse(key) as string), start: index, end: text.length });
      open.push(undefined);
    } else {
      open.pop();
      const list = lists.at(-1);
      if (list?.keys.length === open.length) list.end = Math.min(list.end, index);
      if (open.length === 0) break;
    }
  }
  const [longest] = lists.toSorted((a, b) => b.end - b.start - (a.end - a.start));
  return longest && { keys: longest.keys, isMost: longest.end - longest.start > text.length / 2 };
}

function isUsable(quoted: string | undefined): quoted is string {
  return quoted !== undefined && quoted.length <= KEY_LENGTH_MAX && isJson(quoted);
}

/** Suggests `--each`. If the running command lacks that option, `command` names one that has it: `winnow grep `. */
export function eachAdvice({ keys }: InnerList, command = ''): string {
  const path = eachText(keys);
  return `To read each element of \`${path}\` as a record, use ${command}--each ${shellWord(`${path}[]`)}`;
}

/** Returns the advice to use `--each` if the record consists mostly of one list of objects. */
export function documentAdvice(bytes: Uint8Array, command?: string): string | undefined {
  const list = innerListOf(bytes);
  return list?.isMost === true ? eachAdvice(list, command) : undefined;
}
