/** What a worker finds when it tries a view on recent records. `POST /v1/filters/check` makes its reply of it. */
import type { FilterCheck } from './filter-request.js';
import type { PreviewReply, RangeRead } from './preview.js';

/** If the view hides fields, the hints quote no value. */
export type Trial = RangeRead &
  Required<
    Pick<FilterCheck, 'findings' | 'records'> &
      Pick<PreviewReply, 'policy' | 'hints' | 'optional_hints' | 'advisory_hints'>
  > & {
    /** `findings` are about the lists. These are about what the filter lets through, and about readers' tables. */
    readonly ofReaders: FilterCheck['findings'];
    /** What to say if these are the oldest records of a table. */
    readonly ofOldest: FilterCheck['findings'];
  };
