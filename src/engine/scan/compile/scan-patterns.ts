/** Enforces the limit on the different regex patterns of one scan. */
import { type Problem, refuse } from '../../../core/error-codes.js';
import { PATTERNS_PER_SCAN_MAX } from '../../../core/limits/limits.js';

/** The regex patterns of the filters that a sparse scan has accepted so far, by `patternKey`. */
export class ScanPatterns {
  private readonly accepted = new Set<string>();

  /** Adds one filter's distinct patterns. If that would exceed the limit, adds none and returns an error at `field`. */
  add(patterns: readonly string[], field: string): Problem | undefined {
    if (patterns.length === 0) return undefined;
    const added = patterns.filter((pattern) => !this.accepted.has(pattern));
    const given = this.accepted.size + added.length;
    if (given > PATTERNS_PER_SCAN_MAX) {
      const detail = `With this filter, the scan would use ${given} different regex patterns, but it allows ${PATTERNS_PER_SCAN_MAX}. Send this filter in another scan.`;
      return { code: 'invalid_request', detail, field, limit: PATTERNS_PER_SCAN_MAX, given };
    }
    for (const pattern of added) this.accepted.add(pattern);
    return undefined;
  }
}

/** Refuses the whole list if its filters have too many patterns. */
export function checkPatterns(filters: readonly { readonly patterns: readonly string[] }[]): void {
  const patterns = new Set(filters.flatMap((filter) => filter.patterns));
  if (patterns.size > PATTERNS_PER_SCAN_MAX) {
    refuse(
      'invalid_request',
      `The filters use ${patterns.size} different regex patterns, but a scan allows ${PATTERNS_PER_SCAN_MAX}. Split them over several scans.`,
      {
        field: '/filters',
        limit: PATTERNS_PER_SCAN_MAX,
        given: patterns.size,
      },
    );
  }
}
