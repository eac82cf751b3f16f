/** A worker's result of trying a view on recent records. `POST /v1/filters/check` builds its reply from it. */
import type { FilterCheck } from './filter-request.js';
import type { PreviewReply, RangeRead } from './preview.js';

/** If the view hides fields, the hints quote no value. */
export type Trial = RangeRead &
  Required<
    Pick<FilterCheck, 'findings' | 'records'> &
      Pick<PreviewReply, 'policy' | 'hints' | 'optional_hints' | 'advisory_hints'>
  > & {
    /** Findings about what the filter lets through, and about consumers' tables. `findings` are about hidden fields. */
    readonly ofReaders: FilterCheck['findings'];
    /** The findings to report if the sample consists of a table's oldest records. */
    readonly ofOldest: FilterCheck['findings'];
  };
