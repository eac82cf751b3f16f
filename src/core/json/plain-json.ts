/**
 * Converts the exact reader's nodes to plain values, so that a schema can check a request body.
 *
 * Numbers become `number`, except that an integer beyond ±(2^53−1) becomes an exact `bigint`. The MessagePack decoder
 * does the same, so both encodings look alike to the schema. Three things that JSON allows are refused: a repeated
 * member, an unpaired surrogate, and a number too large for a double.
 */
import { refuse } from '../error-codes.js';
import type { JsonDocument } from './exact-json.js';
import type { JsonNode, JsonObject, JsonString } from './json-node.js';
import { pointerToken } from './json-pointer.js';
import { INTEGER_DIGITS_MAX } from '../limits/limits.js';
import type { ProblemExtras } from '../text-place.js';

export type PlainJson = null | boolean | number | bigint | string | PlainJson[] | { [key: string]: PlainJson };

/**
 * Returns a replacement for a subtree, or undefined to convert it normally. Filters are replaced with their source text
 * (`document.sourceOf(node)`) this way, so they are never serialised again.
 */
export type PlainTakeover = (pointer: string, node: JsonNode, document: JsonDocument) => PlainJson | undefined;

/**
 * Returns the plain value of the node at `pointer`. Throws `invalid_request` with `field`. A subtree that `takeOver`
 * replaces isn't checked; that is left to the code that reads it later.
 */
export function plainJson(document: JsonDocument, node: JsonNode, takeOver?: PlainTakeover, pointer = ''): PlainJson {
  const taken = takeOver?.(pointer, node, document);
  if (taken !== undefined) return taken;
  switch (node.kind) {
    case 'object':
      return plainObject(document, node, takeOver, pointer);
    case 'array':
      return node.items.map((item, index) => plainJson(document, item, takeOver, `${pointer}/${index}`));
    case 'string':
      return paired(node, pointer);
    case 'number': {
      const double = document.doubleOf(node);
      if (!node.isInteger || Number.isSafeInteger(double)) {
        if (Number.isFinite(double)) return double;
        fault(pointer, 'This number is too large. The limit is about ±1.8e308.');
      }
      return (
        document.integerOf(node) ??
        fault(pointer, `This integer has more than ${INTEGER_DIGITS_MAX} digits.`, {
          limit: INTEGER_DIGITS_MAX,
          given: document.digitsOf(node),
        })
      );
    }
    case 'boolean':
      return node.value;
    case 'null':
      return null;
  }
}

function plainObject(
  document: JsonDocument,
  node: JsonObject,
  takeOver: PlainTakeover | undefined,
  pointer: string,
): PlainJson {
  const plain: { [key: string]: PlainJson } = {};
  for (const { key, value } of node.members) {
    const name = paired(key, pointer);
    const memberPointer = `${pointer}/${pointerToken(name)}`;
    if (Object.hasOwn(plain, name)) fault(memberPointer, 'This member is given more than once. Keep only one.');
    const member = plainJson(document, value, takeOver, memberPointer);
    // Assigning `__proto__` would set the prototype instead of a member. PERF: defining takes far longer.
    if (name !== '__proto__') plain[name] = member;
    else Object.defineProperty(plain, name, { value: member, enumerable: true, configurable: true, writable: true });
  }
  return plain;
}

function paired(node: JsonString, pointer: string): string {
  if (node.isUnpaired)
    fault(
      pointer,
      'This string contains an unpaired surrogate, which is not valid Unicode. Complete the pair or remove it.',
    );
  return node.value;
}

function fault(pointer: string, detail: string, more: ProblemExtras = {}): never {
  refuse('invalid_request', detail, { ...more, field: pointer });
}
