/** Writes the audit lines of a request that samples records: a preview, a diff, a list of fields, or a view's check. */
import type { PagePolicy } from '../../../api/policy.js';
import type { RangeRead } from '../../../api/preview.js';
import { type PlaceRequest, placesOf } from './places.js';
import { digestOf, type RequestAudit } from './request-audit.js';

type SampleAnswer = RangeRead & {
  readonly records?: readonly unknown[];
  readonly policy?: PagePolicy;
  readonly policies?: Readonly<Record<'a' | 'b', PagePolicy>>;
};

/**
 * Call this before permissions are checked. The returned function audits the answer and returns it. All examined
 * records are counted, even those that the filter rejects, because statistics and hints are derived from them.
 */
export function sampleAudit(
  audit: RequestAudit,
  request: PlaceRequest,
): <Answer extends SampleAnswer>(answer: Answer) => Answer {
  const places = placesOf(request);
  audit.asks(places);
  return (answer) => {
    const { examined, records = [], policy, policies } = answer;
    const digests = new Set((policies === undefined ? [policy] : [policies.a, policies.b]).map(digestOf));
    // A record that stops a preview is shown, but doesn't count as examined.
    const counted = Math.max(examined - records.length, 0);
    for (const place of places)
      for (const filter_digest of digests) audit.note({ ...place, filter_digest }, records.length, counted);
    return answer;
  };
}
