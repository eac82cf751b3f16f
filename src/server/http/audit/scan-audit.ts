/** Writes to the audit what each filter of a scan delivers, before the pages are sent. */
import type { ScanSpec } from '../../../engine/scan/plan/spec.js';
import type { ScanQuery } from '../../run/run-request.js';
import type { ScanObserver, SliceOutput } from '../../run/scan-observer.js';
import type { PagePolicy } from '../../../api/policy.js';
import { type RecordSource, type SourceRequest, findRecordSources } from './places.js';
import { digestOf, type RequestAudit, type Subject } from './request-audit.js';

export class ScanAudit {
  readonly #audit: RequestAudit;
  readonly #sources: readonly RecordSource[];
  /** By the index of the filter. */
  #filters: readonly Pick<Subject, 'group' | 'filter_digest'>[];
  /**
   * True if all filters share one audit line. A request may have a thousand filters and as many files, and must not
   * become a million lines. A sparse scan also gets one line if the caller sent the records itself.
   */
  readonly #sharesOneLine: boolean;

  /** Create the audit before permissions are checked, so that a refusal is audited too. Keeps no reference to the body. */
  constructor(audit: RequestAudit, place: SourceRequest, filters: ScanQuery['filters'], isSparse = false) {
    this.#audit = audit;
    this.#sources = findRecordSources(place);
    this.#sharesOneLine =
      (this.#sources.length > 1 && filters.length > 1) || (isSparse && this.#sources.every(({ inline }) => inline));
    this.#filters = this.#sharesOneLine ? [] : filters.map(({ group }) => ({ group }));
    const groups = this.#sharesOneLine ? [undefined] : [...new Set(filters.map(({ group }) => group))];
    audit.setSubjects(this.#sources.flatMap((one) => groups.map((group) => ({ ...one, group }))));
  }

  createObserver({ framed, reply }: ScanSpec): ScanObserver {
    const hasRecords = reply === 'records' || reply === 'headers';
    const beforeSliceSent = ({ begin, pages, sparse, sampledForHints }: SliceOutput): void => {
      if (begin !== undefined)
        this.#filters = this.#filters.map((one, at) => ({ ...one, filter_digest: digestOf(begin[at]?.policy) }));
      // A stream's progress frames reveal matches before any page is full, so audit every filter from the start.
      const matches = new Map<number, number>(framed ? begin?.map((_, at) => [this.#sharesOneLine ? 0 : at, 0]) : []);
      if (begin?.length === 0) matches.set(0, 0);
      const add = (filter: number, count: number): void => {
        const at = this.#sharesOneLine ? 0 : filter;
        matches.set(at, (matches.get(at) ?? 0) + count);
      };
      for (const { filter, delivered } of pages) add(filter, delivered);
      for (const { filter, matched } of sparse?.others?.matches ?? []) add(filter, matched);
      for (const [at, count] of matches) this.#note(at, hasRecords ? count : 0, hasRecords ? 0 : count);
      // A hint describes every record of its sample, also one that the filter rejects.
      for (const [at, count] of sampledForHints ?? []) this.#note(at, 0, count);
    };
    return { beforeSliceSent };
  }

  #note(filter: number, records: number, counted: number): void {
    for (const place of this.#sources)
      this.#audit.note(this.#sharesOneLine ? place : { ...place, ...this.#filters[filter] }, records, counted);
  }
}

/** Audits a page that reveals only the offsets of a group's matches. Returns that page. */
export function auditOffsetsPage<Page extends { readonly policy: PagePolicy; readonly offsets: readonly number[] }>(
  audit: RequestAudit,
  { place }: ScanQuery,
  page: Page,
): Page {
  audit.note({ ...findRecordSources(place)[0], filter_digest: digestOf(page.policy) }, 0, page.offsets.length);
  return page;
}
