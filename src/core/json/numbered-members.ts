/**
 * Limits how many JSON members of one request have a numeric name, since those can exhaust memory. No valid request has
 * any, but the request's shape is checked only after parsing.
 */
import { refuse } from '../error-codes.js';
import type { JsonNode } from './json-node.js';

/** V8 gives `{"1000":0}` an array of 12 kB, also when it is cloned. This many such members stay near 12 MB. */
const NUMBERED_MEMBERS_MAX = 1024;

export class NumberedMembers {
  #count = 0;

  /** Counts a member's name, and throws over the limit. Call it before the member is added to an object. */
  count(name: string): void {
    if (!/^\d{1,10}$/.test(name) || (this.#count += 1) <= NUMBERED_MEMBERS_MAX) return;
    const detail = `The body has more than ${NUMBERED_MEMBERS_MAX} members whose name is a number. Use a list.`;
    refuse('invalid_request', detail, { limit: NUMBERED_MEMBERS_MAX });
  }

  countIn(node: JsonNode): void {
    if (node.kind === 'object') for (const { key } of node.members) this.count(key.value);
  }
}
