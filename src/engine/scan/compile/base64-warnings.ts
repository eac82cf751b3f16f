/**
 * Warns if a request seems to have plain text in a record's key, payload or header where base64 is expected, and the
 * filter tests that value as text. `core/record/unencoded-text.ts` finds these "doubted" values. A filter that tests
 * bytes, as `hex(record.key) == "ff00"` does, gets no warning.
 */
import { RECORD_KEY_HEADER } from '../../../core/record/record-marks.js';
import type { SuspectMember } from '../../../core/record/unencoded-text.js';
import { forEachLeaf, type Leaf, type LoweredFilter, sourcesOf, type ValueSource } from '../../filter/ir.js';
import { operandsOf, type Term, type TermInput } from '../../filter/term.js';
import type { Warning } from '../../../api/warnings.js';

const FUNCTIONS_OF_BYTES: ReadonlySet<string> = new Set(['hex', 'bigEndian', 'base64.encode', 'bytes', 'size']);

/** `search()` also suits binary values, so it warns only for values like a hex id. Real base64 is rarely all hex. */
const HEX_ID = /^[\da-f]{8,}$/i;

export function base64Warnings(filter: LoweredFilter, doubted: readonly SuspectMember[]): Warning[] {
  const member = doubted.find((one) => isTestedAsText(filter, one));
  if (member === undefined) return [];
  const [name, remedy] =
    member.part === 'header'
      ? [`The raw header ${JSON.stringify(member.name)}`, 'give it the kind "string"']
      : [`A record's \`${member.part}\``, `send it in \`${member.part}_text\``];
  const hint = `${name} is read as base64, but looks like text, and the filter tests it as text. If it is text, ${remedy}.`;
  return [{ pointer: '', reason: 'text_read_as_base64', hint }];
}

function isTestedAsText({ root, codec }: LoweredFilter, member: SuspectMember): boolean {
  // With any other codec, such a payload is a fault, which the page reports.
  const isTextPayload = member.part === 'payload' && codec === 'text';
  let isTested = false;
  forEachLeaf(root, (leaf) => {
    isTested ||= sourcesOf(leaf).some((source, index) =>
      source.from === 'search'
        ? isTextPayload || HEX_ID.test(member.example)
        : (isTextPayload ? source.from === 'payload' : isMember(source, member)) && takesText(leaf, index),
    );
  });
  return isTested;
}

function isMember(source: ValueSource | TermInput, member: SuspectMember): boolean {
  if (member.part === 'payload') return false;
  const name = member.part === 'header' ? member.name : RECORD_KEY_HEADER;
  if (source.from === 'header') return source.key === name;
  if (source.from === 'metadata') return source.steps.at(-1)?.key === name;
  return member.part === 'key' && source.from === 'record' && (source.field === 'key' || source.field === 'stored_key');
}

/** True if the condition `leaf` treats its input `sourcesOf(leaf)[index]` as text. */
function takesText(leaf: Leaf, index: number): boolean {
  if (leaf.node === 'compare') return leaf.literals.some(({ kind }) => kind === 'string');
  return leaf.node === 'expression' ? usesAsText(leaf.term, index) : leaf.node === 'text' || leaf.node === 'coerce';
}

function usesAsText(term: Term, index: number): boolean {
  if (term.term === 'input') return term.index === index;
  if (term.term === 'bytes' || (term.term === 'call' && FUNCTIONS_OF_BYTES.has(term.callee.name))) return false;
  const operands = operandsOf(term);
  const isNoText = (one: Term): boolean =>
    one.term === 'constant' && (one.value === null || one.value instanceof Uint8Array);
  return !operands.some(isNoText) && operands.some((one) => usesAsText(one, index));
}
