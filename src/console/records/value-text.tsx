/** Shows values as text. Whatever isn't a record's own text, such as "absent" or an escape, has a look of its own. */
import type { ComponentChildren, VNode } from 'preact';
import { escaped, HIDDEN } from './hidden.js';
import { jsonOf, jsonTokensOf, typeOf } from './json.js';
import { hexOf, type ShownValue } from './values.js';

/** Shows a stranger's text, with its hidden characters as escapes. */
export function Visible({ text }: { text: string }): VNode {
  return <bdi dir="ltr">{marked(text)}</bdi>;
}

function marked(text: string): ComponentChildren {
  return text.split(HIDDEN).map((piece, at) => (at % 2 === 0 ? piece : <mark>{escaped(piece)}</mark>));
}

/** Colours a short JSON text, or the start of one. */
export function Coloured({ text }: { text: string }): VNode {
  const tokens = jsonTokensOf(text);
  const pieces = tokens.map((token, at) => {
    if (!/^["\w-]/.test(token)) return token;
    return <span class={tokens[at + 1] === ':' ? 'json-name' : `json-${typeOf(jsonOf(token))}`}>{marked(token)}</span>;
  });
  return <span class="json">{pieces}</span>;
}

/** Shows at most `length` characters of a value. */
export function ValueText({ value, length }: { value: ShownValue; length: number }): VNode {
  if (value.kind !== 'json' && value.kind !== 'bytes')
    return <i class={value.kind === 'tombstone' ? 'no-value tag' : 'no-value'}>{value.kind}</i>;
  const whole = value.text ?? hexOf((value as Extract<ShownValue, { kind: 'bytes' }>).bytes.subarray(0, length));
  const text = whole.length > length ? whole.slice(0, length).replace(/\p{Cs}$/u, '') : whole;
  return (
    <>
      {value.isCut && <i class="no-value tag">cut</i>}
      {value.kind === 'bytes' && <i class="no-value tag">{value.text === undefined ? 'binary' : 'text'}</i>}
      {value.kind === 'json' ? <Coloured text={text} /> : <Visible text={text} />}
      {(value.isCut || text !== whole) && <i class="no-value">…</i>}
    </>
  );
}
