/**
 * Argument checks shared by the filter builders of all dialects. They only refuse values that can't be written in a
 * filter at all; the service checks everything else, including limits. This file also runs in browsers.
 */
import { refuse } from '../../../core/error-codes.js';
import { typeNameOf } from '../../../core/json/exact-text.js';
import { isWellFormed } from '../../../core/json/json-node.js';

/** Returns the text. Refuses (`invalid_request`) an unpaired surrogate, which UTF-8 can't encode. */
export function writableText(text: string): string {
  if (typeof text !== 'string') refuse('invalid_request', `Expected a string, not ${typeNameOf(text)}.`);
  if (!isWellFormed(text)) {
    refuse(
      'invalid_request',
      `${JSON.stringify(text.slice(0, 60))} has an unpaired surrogate, which UTF-8 cannot encode. ` +
        'Complete the pair or remove it.',
    );
  }
  return text;
}

/** Returns the number. Refuses (`invalid_request`) NaN and the infinities. */
export function writableDouble(value: number): number {
  if (!Number.isFinite(value)) refuse('invalid_request', `A number in a filter must be finite, not ${value}.`);
  return value;
}

/**
 * Returns the integer as a `bigint`. Refuses (`invalid_request`) a fraction, and a `number` beyond ±(2^53−1), which may
 * already have been rounded. Pass such values as `bigint`.
 */
export function writableInteger(value: number | bigint): bigint {
  if (typeof value === 'number' && !Number.isSafeInteger(value)) {
    refuse('invalid_request', `${value} is not an exact integer. Pass a whole number, or a bigint beyond ±(2^53−1).`);
  }
  return BigInt(value);
}

/** Returns `child`. Refuses (`invalid_request`) a value that is not a filter node, such as `false` from `a && b`. */
export function writableNode<Node extends { readonly node: string }>(child: Node): Node {
  if (typeof child?.node !== 'string')
    refuse(
      'invalid_request',
      `Each argument must be one finished condition of this builder, not ${typeNameOf(child)}.`,
    );
  return child;
}

/** Returns the children of the group `name`. Refuses (`invalid_request`) an empty group. */
export function writableChildren<Node extends { readonly node: string }>(
  name: string,
  children: readonly Node[],
): Node[] {
  if (children.length === 0) refuse('invalid_request', `\`${name}\` needs at least one child.`, { limit: 1, given: 0 });
  return children.map(writableNode);
}
