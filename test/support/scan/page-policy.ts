/**
 * Returns the digest of the filter that produced a page. A group without a filter has none, so tests don't ask for it.
 */
import type { PagePolicy } from '../../../src/api/policy.js';

export function digestOf(policy: PagePolicy): string {
  if (policy.mode === 'unfiltered') throw new Error('nothing was filtered');
  return policy.digest;
}
