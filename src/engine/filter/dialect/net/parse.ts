/**
 * Parses the text of a `net` filter into the dialect's tree (docs/contract/net-filter.md §1).
 *
 * A filter object has one of five *forms*: `$and`, `$or`, `$not`, `$eq`, or `path` with `value`. Like the Net event
 * bus, the parser tries them in this order, uses the first that fits, and records all ignored keys in the tree. Strict
 * mode then refuses anything that was ignored (`refuseIgnored`), so a filter that both modes accept means the same.
 *
 * Each part of the text is tried under only one form, so parsing takes linear time. A form that doesn't fit returns a
 * `Misfit` instead of throwing, because a later form may still fit. The JSON reader's depth limit bounds the recursion.
 */
import type { JsonDocument } from '../../../../core/json/exact-json.js';
import type { JsonObject } from '../../../../core/json/json-node.js';
import { pointerToken } from '../../../../core/json/json-pointer.js';
import { nameOfKind, shown, type FilterReader, type JsonLocation } from '../filter-reader.js';
import { nearestWord } from '../nearest-word.js';
import { isReadable, readLiteral } from './literal.js';
import type { Misfit, NetForm, NetNode, IgnoredForm } from './tree.js';

/** The forms in order of precedence. The last is the shorthand `{"path": …, "value": …}`. */
const FORMS = ['$and', '$or', '$not', '$eq', 'path'] as const;
type Form = (typeof FORMS)[number];

const KNOWN_KEYS = [...FORMS, 'value'];
const WHAT_FITS = 'A filter must have one of `$and`, `$or`, `$not` and `$eq`, or both `path` and `value`';

/**
 * Parses the whole text. If no form fits, refuses with the error of the first form that was tried. Unpaired surrogates
 * and numbers that overflow a double are refused even in ignored parts.
 */
export function parseNet(reader: FilterReader): NetNode {
  const root = { json: reader.document.root, pointer: '' };
  refuseUnreadable(reader, root);
  const read = readFilter(reader.document, root);
  if (isMisfit(read)) return reader.refuse(read.at, read.detail, read.more);
  return read;
}

/** Implements strict mode: refuses the first ignored part, in tree order. */
export function refuseIgnored(reader: FilterReader, node: NetNode): void {
  const [first] = node.ignoredForms;
  if (first !== undefined) {
    const { at, detail, more } = first.misfit ?? { at: first.at, detail: first.hint };
    reader.refuse(at, detail, more);
  }
  if (node.node === 'not') refuseIgnored(reader, node.child);
  if (node.node === 'and' || node.node === 'or') for (const child of node.children) refuseIgnored(reader, child);
}

function refuseUnreadable(reader: FilterReader, spot: JsonLocation): void {
  const { json, pointer } = spot;
  switch (json.kind) {
    case 'string':
      if (json.isUnpaired)
        reader.refuse(
          spot,
          'This string has an unpaired surrogate, which UTF-8 cannot encode. Complete the pair or remove it.',
        );
      return;
    case 'number':
      if (!isReadable(reader.document, json)) {
        const given = shown(reader.document.sourceOf(json));
        const detail = `The number ${given} is beyond the range of a double (±${Number.MAX_VALUE}).`;
        reader.refuse(spot, detail, { limit: String(Number.MAX_VALUE), given });
      }
      return;
    case 'array':
      for (const [at, item] of json.items.entries())
        refuseUnreadable(reader, { json: item, pointer: `${pointer}/${at}` });
      return;
    case 'object':
      for (const { key, value } of json.members) {
        if (key.isUnpaired)
          reader.refuse({ json: key, pointer }, 'A key has an unpaired surrogate. Complete the pair or remove it.');
        refuseUnreadable(reader, { json: value, pointer: `${pointer}/${pointerToken(key.value)}` });
      }
      return;
    default:
  }
}

function readFilter(document: JsonDocument, spot: JsonLocation): NetNode | Misfit {
  const { json } = spot;
  if (json.kind !== 'object')
    return { at: spot, detail: `Expected a filter to be an object, not ${nameOfKind(json)}.` };
  const keys = givenKeys(json, spot.pointer);
  const misfits = new Map<string, Misfit>();
  for (const form of FORMS) {
    if (!keys.has(form) && !(form === 'path' && keys.has('value'))) continue;
    const inside: IgnoredForm[] = [];
    const body = readForm(document, form, spot, keys, inside);
    if (!isMisfit(body)) return { ...body, spot, ignoredForms: [...ignoredOptions(form, keys, misfits), ...inside] };
    misfits.set(form, body);
  }
  const [highest] = misfits.values();
  return highest ?? noFormMisfit(spot, keys);
}

function isMisfit(read: NetNode | NetForm | Misfit): read is Misfit {
  return 'detail' in read;
}

/** The last occurrence of a key in an object, with its value. */
interface GivenKey {
  readonly key: JsonLocation;
  readonly value: JsonLocation;
  readonly isRepeated: boolean;
}

type GivenKeys = ReadonlyMap<string, GivenKey>;

function givenKeys({ members }: JsonObject, pointer: string): GivenKeys {
  const keys = new Map<string, GivenKey>();
  for (const { key, value } of members) {
    const memberPointer = `${pointer}/${pointerToken(key.value)}`;
    const isRepeated = keys.has(key.value);
    keys.set(key.value, {
      key: { json: key, pointer: memberPointer },
      value: { json: value, pointer: memberPointer },
      isRepeated,
    });
  }
  return keys;
}

/** Reads `spot` as one form. Anything ignored inside it is added to `ignoredForms`. */
function readForm(
  document: JsonDocument,
  form: Form,
  spot: JsonLocation,
  keys: GivenKeys,
  ignoredForms: IgnoredForm[],
): NetForm | Misfit {
  if (form === 'path') return readEquality(document, spot, keys, false, ignoredForms);
  const given = keys.get(form)!;
  if (given.isRepeated) return givenTwice(given, form);
  switch (form) {
    case '$and':
    case '$or':
      return readGroup(document, form, given.value);
    case '$not': {
      const child = readFilter(document, given.value);
      return isMisfit(child) ? child : { node: 'not', child };
    }
    case '$eq':
      return readWrapped(document, given.value, ignoredForms);
  }
}

function readGroup(document: JsonDocument, form: '$and' | '$or', spot: JsonLocation): NetForm | Misfit {
  const { json, pointer } = spot;
  if (json.kind !== 'array') {
    return { at: spot, detail: `Expected the filters of \`${form}\` to be a list, not ${nameOfKind(json)}.` };
  }
  const children: NetNode[] = [];
  for (const [at, item] of json.items.entries()) {
    const child = readFilter(document, { json: item, pointer: `${pointer}/${at}` });
    if (isMisfit(child)) return child;
    children.push(child);
  }
  return { node: form === '$and' ? 'and' : 'or', children };
}

/** The value of `$eq`: an object of `path` and `value`, or a list of exactly these two. */
function readWrapped(document: JsonDocument, spot: JsonLocation, ignoredForms: IgnoredForm[]): NetForm | Misfit {
  const { json, pointer } = spot;
  if (json.kind === 'object') {
    const keys = givenKeys(json, pointer);
    for (const [name, { key }] of keys) {
      if (name === 'path' || name === 'value') continue;
      ignoredForms.push({
        reason: 'unknown_member',
        at: key,
        hint: 'Unknown member. An equality only has `path` and `value`.',
      });
    }
    return readEquality(document, spot, keys, true, ignoredForms);
  }
  const [path, value] = json.kind === 'array' && json.items.length === 2 ? json.items : [];
  if (path?.kind !== 'string' || value === undefined) {
    return {
      at: spot,
      detail: `Expected \`$eq\` to be an object with \`path\` and \`value\`, not ${nameOfKind(json)}.`,
    };
  }
  const hint = 'This equality is written as a list. Write it as `{"path": …, "value": …}`.';
  ignoredForms.push({ reason: 'equality_as_list', at: spot, hint });
  const pathSpot = { json: path, pointer: `${pointer}/0` };
  const valueSpot = { json: value, pointer: `${pointer}/1` };
  const literal = readLiteral(document, valueSpot, ignoredForms);
  return { node: 'eq', isWrapped: true, path: path.value, pathSpot, value: literal, valueSpot };
}

function readEquality(
  document: JsonDocument,
  spot: JsonLocation,
  keys: GivenKeys,
  isWrapped: boolean,
  ignoredForms: IgnoredForm[],
): NetForm | Misfit {
  const path = keys.get('path');
  if (path === undefined) return missing(spot, 'path');
  if (path.isRepeated) return givenTwice(path, 'path');
  const { json } = path.value;
  if (json.kind !== 'string')
    return { at: path.value, detail: `Expected \`path\` to be text, not ${nameOfKind(json)}.` };
  const value = keys.get('value');
  if (value === undefined) return missing(spot, 'value');
  if (value.isRepeated) return givenTwice(value, 'value');
  const literal = readLiteral(document, value.value, ignoredForms);
  return { node: 'eq', isWrapped, path: json.value, pathSpot: path.value, value: literal, valueSpot: value.value };
}

function missing({ json, pointer }: JsonLocation, name: string): Misfit {
  return {
    at: { json, pointer: `${pointer}/${name}` },
    detail: `The required member \`${name}\` of an equality is missing.`,
  };
}

function givenTwice({ key }: GivenKey, name: string): Misfit {
  return { at: key, detail: `The member \`${name}\` is given twice. Keep only one.` };
}

function noFormMisfit(spot: JsonLocation, keys: GivenKeys): Misfit {
  const [first] = keys;
  if (first === undefined) return { at: spot, detail: `${WHAT_FITS}; this one is empty.` };
  const [name, { key }] = first;
  const meant = nearestWord(name, KNOWN_KEYS);
  const suggestion = meant === undefined ? '' : ` Did you mean \`${meant}\`?`;
  return { at: key, detail: `Unknown member \`${shown(name)}\`.${suggestion} ${WHAT_FITS}.` };
}

/** Returns the keys of an object that the chosen form doesn't use, in written order. */
function ignoredOptions(form: Form, keys: GivenKeys, misfits: ReadonlyMap<string, Misfit>): IgnoredForm[] {
  const ignoredForms: IgnoredForm[] = [];
  for (const [name, { key, isRepeated }] of keys) {
    if (name === form || (form === 'path' && name === 'value')) continue;
    const misfit = misfits.get(name);
    if (misfit !== undefined) {
      const hint = `\`${name}\` is invalid, so \`${form}\` is used instead. ${misfit.detail}`;
      ignoredForms.push({ reason: isRepeated ? 'repeated_key' : 'malformed_form', at: key, hint, misfit });
    } else if (KNOWN_KEYS.includes(name)) {
      const hint =
        `\`${name}\` has no effect, because \`${form}\` in the same object takes precedence. ` +
        `Combine conditions in an \`$and\` list.`;
      ignoredForms.push({ reason: 'ignored_form', at: key, hint });
    } else {
      ignoredForms.push({
        reason: 'unknown_member',
        at: key,
        hint: `Unknown member. ${WHAT_FITS}.`,
      });
    }
  }
  return ignoredForms;
}
