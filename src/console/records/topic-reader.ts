/** Asks the service about single records of a topic. */
import type { FilterDefinition, SearchOptions, SearchProblem, SearchRecord, Winnow } from '../../client/client.js';
import { membersOf, type Place } from '../parts/place.js';

export interface Position {
  readonly partition: number;
  readonly offset: number;
}

/** With neither member, there is no such record, or the condition rejects it. */
export interface Reading {
  readonly found: SearchRecord | undefined;
  /** Why the condition can't judge the record. */
  readonly fault: string | undefined;
}

export class TopicReader {
  private readonly winnow: Winnow;
  private readonly place: Place;
  private readonly decoding: Omit<FilterDefinition, 'filter'>;

  /** Records are decoded as `filter` decodes them. */
  constructor(winnow: Winnow, place: Place, filter: FilterDefinition | undefined) {
    const { codec, schema_refs, reader_schema, schemas } = filter ?? {};
    this.winnow = winnow;
    this.place = place;
    this.decoding = codec === 'headers_only' ? {} : ({ codec, schema_refs, reader_schema, schemas } as object);
  }

  /** Reads one record if `condition` selects it. Without `options`, it comes without its values. */
  read({ partition, offset }: Position, condition: string, options: Partial<SearchOptions> = {}): Promise<Reading> {
    return this.first(partition, condition, { offsets: { start: offset, end: offset + 1 }, ...options });
  }

  /** Finds the nearest record before or after an offset. Compaction and transactions leave gaps between offsets. */
  async neighbour({ partition, offset }: Position, side: 'previous' | 'next'): Promise<number | undefined> {
    const range: Partial<SearchOptions> =
      side === 'next' ? { offsets: { start: offset + 1 } } : { offsets: { end: offset }, order: 'newest' };
    const { found, fault } = await this.first(partition, 'true', range);
    if (fault !== undefined) throw new Error(`The ${side} record can’t be read (${fault}).`);
    return found?.offset;
  }

  private async first(partition: number, condition: string, options: Partial<SearchOptions>): Promise<Reading> {
    let fault: string | undefined;
    const search = this.winnow.search({
      ...membersOf(this.place),
      filter: { ...this.decoding, dialect: 'cel', filter: condition, validate: 'all' },
      partitions: [partition],
      limit: 1,
      max_value_bytes: 0,
      onProblem: ({ detail, reason, problem }: SearchProblem) => (fault ??= detail ?? reason ?? problem?.detail),
      ...options,
    });
    let found: SearchRecord | undefined;
    for await (const record of search) found = record;
    return { found, fault: found ? undefined : (fault ?? Object.keys(search.summary!.totals.left_out)[0]) };
  }
}
