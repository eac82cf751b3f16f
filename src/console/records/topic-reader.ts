/** Asks the service about single records of a topic. */
import type { FilterDefinition, SearchOptions, SearchProblem, SearchRecord, Winnow } from '../../client/client.js';
import { toRequestFields, type TopicLocation } from '../parts/place.js';

export interface Position {
  /** Only if several topics are searched. */
  readonly topic?: string | undefined;
  readonly partition: number;
  readonly offset: number;
}

/** If `found` and `fault` are both undefined, there is no such record, or the condition rejects it. */
interface Lookup {
  readonly found: SearchRecord | undefined;
  /** Why the condition can't be evaluated on the record. */
  readonly fault: string | undefined;
  /** The offsets of the records that were found or couldn't be evaluated. */
  readonly offsets: readonly number[];
}

export class TopicReader {
  private readonly winnow: Winnow;
  private readonly place: TopicLocation;
  private readonly decoding: Omit<FilterDefinition, 'filter'>;

  /** Records are decoded as `filter` decodes them. */
  constructor(winnow: Winnow, place: TopicLocation, filter: FilterDefinition | undefined) {
    const { codec, schema_refs, reader_schema, schemas } = filter ?? {};
    this.winnow = winnow;
    this.place = place;
    this.decoding = codec === 'headers_only' ? {} : ({ codec, schema_refs, reader_schema, schemas } as object);
  }

  /** Reads one record if it matches `condition`. Values are omitted unless `options` sets `max_value_bytes`. */
  read({ partition, offset }: Position, condition: string, options: Partial<SearchOptions> = {}): Promise<Lookup> {
    return this.first(partition, condition, { offsets: { start: offset, end: offset + 1 }, ...options });
  }

  /** Finds the nearest record before or after an offset. Compaction and transactions leave gaps between offsets. */
  async neighbour({ partition, offset }: Position, side: 'previous' | 'next'): Promise<number | undefined> {
    const range: Partial<SearchOptions> =
      side === 'next' ? { offsets: { start: offset + 1 } } : { offsets: { end: offset }, order: 'newest' };
    const { offsets } = await this.first(partition, 'true', range);
    return offsets.toSorted((a, b) => a - b).at(side === 'next' ? 0 : -1);
  }

  private async first(partition: number, condition: string, options: Partial<SearchOptions>): Promise<Lookup> {
    const problems: SearchProblem[] = [];
    const search = this.winnow.search({
      ...toRequestFields(this.place),
      filter: { ...this.decoding, dialect: 'cel', filter: condition, validate: 'all' },
      partitions: [partition],
      limit: 1,
      max_value_bytes: 0,
      onProblem: (problem) => void (problem.deleted === undefined && problems.push(problem)),
      ...options,
    });
    const [found] = await Array.fromAsync(search);
    const { detail, reason = Object.keys(search.summary!.totals.left_out)[0], problem } = problems[0] ?? {};
    const offsets = [found, ...problems].flatMap((one) => one?.offset ?? []);
    return { found, fault: found ? undefined : (detail ?? problem?.detail ?? reason), offsets };
  }
}
