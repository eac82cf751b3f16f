/** Writes the audit lines of a request that samples records: a preview, a diff, a list of fields, or a view's check. */
import type { PagePolicy } from '../../../api/policy.js';
import type { RangeRead } from '../../../api/preview.js';
import { type SourceRequest, findRecordSources } from './places.js';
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
  request: SourceRequest,
): <Answer extends SampleAnswer>(answer: Answer) => Answer {
  const sources = findRecordSources(request);
  audit.setSubjects(sources);
  return (answer) => {
    const { examined, records = [], policy, policies } = answer;
    const digests = new Set((policies === undefined ? [policy] : [policies.a, policies.b]).map(digestOf));
    // A record that stops a preview is shown, but doesn't count as examined.
    const counted = Math.max(examined - records.length, 0);
    for (const source of sources)
      for (const filter_digest of digests) audit.note({ ...source, filter_digest }, records.length, counted);
    return answer;
  };
}
