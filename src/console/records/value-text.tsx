/** Shows values as text. Whatever isn't a record's own text, such as "absent" or an escape, has a look of its own. */
import type { ComponentChildren, VNode } from 'preact';
import { escaped, HIDDEN } from './hidden.js';
import { excerptStart, type Highlight } from './highlights.js';
import { jsonOf, jsonTokensOf, typeOf } from '../../core/json/json-levels.js';
import type { Span } from './sought.js';
import { type BytesValue, hexOf, type ShownValue } from './values.js';

/** Shows untrusted text, with its invisible characters as escapes. */
export function Visible({ text }: { text: string }): VNode {
  return <bdi dir="ltr">{markInvisible(text)}</bdi>;
}

function markInvisible(text: string): ComponentChildren {
  return text.split(HIDDEN).map((piece, at) => (at % 2 === 0 ? piece : <mark>{escaped(piece)}</mark>));
}

const SPACING: Readonly<Record<string, string>> = { '\\r\\n': '\n', '\\n': '\n', '\\t': '\t' };

/** Turns the escapes of line breaks and tabs into what they stand for. A backslash stays doubled. */
function unescapeWhitespace(json: string): string {
  return json.replaceAll(/\\r\\n|\\./g, (escape) => SPACING[escape] ?? escape);
}

function renderLines(text: string): ComponentChildren {
  return text.split(/(\r?\n|\t)/).map((piece, at) => (at % 2 === 0 ? markInvisible(piece) : piece));
}

interface DisplayOptions {
  readonly highlights?: readonly Highlight[];
  /** Shows line breaks and tabs as such, and not as escapes. */
  readonly hasLines?: boolean;
}

interface TextExcerptProps extends DisplayOptions, Span {
  readonly text: string;
  readonly isJson: boolean;
}

/** Syntax colouring tokenizes JSON from its start, which is too slow for an excerpt that ends after this index. */
const COLOURED_END_MAX = 100_000;

/** Shows the range `from` to `to` of a text. */
export function TextExcerpt({ text, isJson, highlights = [], hasLines = false, ...span }: TextExcerptProps): VNode {
  const [from, to] = [cutNear(text, span.from), cutNear(text, span.to)];
  const plain = (start: number, end: number): ComponentChildren => {
    const piece = text.slice(start, end);
    return hasLines ? renderLines(isJson ? unescapeWhitespace(piece) : piece) : markInvisible(piece);
  };
  const highlighted = (start: number, end: number): ComponentChildren => {
    const pieces: ComponentChildren[] = [];
    let done = start;
    for (const one of highlights) {
      if (one.to <= start || one.from >= end) continue;
      const [first, last] = [Math.max(one.from, start), Math.min(one.to, end)];
      pieces.push(plain(done, first), <mark class="found">{plain(first, last)}</mark>);
      done = last;
    }
    return [...pieces, plain(done, end)];
  };
  if (!isJson || to > COLOURED_END_MAX) return <bdi dir="ltr">{highlighted(from, to)}</bdi>;
  const tokens = jsonTokensOf(text.slice(0, to));
  let end = 0;
  const pieces = tokens.flatMap((token, at): ComponentChildren[] => {
    const start = Math.max(end, from);
    end += token.length;
    if (end <= from) return [];
    if (!/^["\w-]/.test(token)) return [text.slice(start, end)];
    const kind = tokens[at + 1] === ':' ? 'name' : typeOf(jsonOf(token));
    return [<span class={`json-${kind}`}>{highlighted(start, end)}</span>];
  });
  return <span class="json">{pieces}</span>;
}

/** Moves a cut back by one if it would part a surrogate pair, or a backslash from its letter. */
function cutNear(text: string, at: number): number {
  if (at >= text.length) return text.length;
  let backslashes = 0;
  while (text[at - backslashes - 1] === '\\') backslashes += 1;
  return backslashes % 2 === 1 || (text.codePointAt(at - 1) ?? 0) > 0xffff ? at - 1 : at;
}

interface ValueTextProps extends DisplayOptions {
  readonly value: ShownValue;
  readonly length: number;
  /** How many characters fit on the screen, if fewer than `length`. */
  readonly room?: number;
}

/** Shows at most `length` characters of a value: its start, or else the part that has its first highlight. */
export function ValueText({ value, length, room = length, ...look }: ValueTextProps): VNode {
  if (value.kind !== 'json' && value.kind !== 'bytes')
    return <i class={value.kind === 'tombstone' ? 'no-value tag' : 'no-value'}>{value.kind}</i>;
  const text = value.text ?? hexOf((value as BytesValue).bytes.subarray(0, length));
  const from = excerptStart(look.highlights ?? [], Math.min(room, length));
  return (
    <>
      {value.isCut && <i class="no-value tag">cut</i>}
      {value.kind === 'bytes' && <i class="no-value tag">{value.text === undefined ? 'binary' : 'text'}</i>}
      {from > 0 && <i class="no-value">…</i>}
      <TextExcerpt text={text} isJson={value.kind === 'json'} from={from} to={from + length} {...look} />
      {(value.isCut || from + length < text.length) && <i class="no-value">…</i>}
    </>
  );
}
