/**
 * Counts what one connection costs, until `recent-load.ts` collects it.
 *
 * Invariant: only the first fetch of a view or topic allocates. All others add to numbers.
 */
import type { Socket } from 'node:net';
import type { ResolvedEntry } from '../../../engine/scan/plan/plan-resolved.js';
import type { ClientIdentity } from '../client-identity.js';

interface Source {
  readonly reader: { readonly is: 'group' | 'named' } | { readonly is: 'view'; readonly view: { name: string } };
  readonly topic: string;
}

interface Filtered {
  readonly records: Uint8Array;
  readonly counts: Readonly<Record<'examined' | 'matched' | 'bytesExamined', number>>;
}

export function noCounts() {
  return {
    worker_ms: 0,
    requests: 0,
    bytes_received: 0,
    bytes_sent: 0,
    bytes_examined: 0,
    records_examined: 0,
    records_matched: 0,
  };
}

export type Counts = ReturnType<typeof noCounts>;

/** A connection's fetches of one view or topic. */
export interface TopicLoad {
  readonly names: { readonly view: string } | { readonly topic: string };
  counts: Counts;
  /** The filter that last applied. */
  entry: ResolvedEntry | undefined;
  /** When it was last collected with a request in it. */
  activeAtMs: number | undefined;
}

export type CountedSocket = Pick<Socket, 'bytesRead' | 'bytesWritten' | 'destroyed'>;

export class ConnectionLoad {
  /** By name. Only existing views and topics that the broker has served are added, so made-up names take no memory. */
  readonly readings = new Map<string, TopicLoad>();
  readonly socket: CountedSocket;
  readonly identity: Pick<ClientIdentity, 'reader'>;
  clientId = '';
  #requests = 0;
  #bytesRead = 0;
  #bytesWritten = 0;

  constructor(socket: CountedSocket, identity: Pick<ClientIdentity, 'reader'>) {
    this.socket = socket;
    this.identity = identity;
  }

  noteRequest(clientId: string): void {
    this.clientId = clientId;
    this.#requests += 1;
  }

  /** Call it once for each view or topic of a fetch. */
  noteFetch(source: Source): void {
    const reading = source.reader.is === 'view' ? this.#readingOf(source) : this.readings.get(source.topic);
    if (reading !== undefined) reading.counts.requests += 1;
  }

  /** Call it before the filter runs, because one that never ends costs the most. */
  noteFilter(source: Source, entry: ResolvedEntry): void {
    this.#readingOf(source).entry = entry;
  }

  noteFiltered(source: Source, filtered: Filtered): void {
    const { counts } = this.#readingOf(source);
    counts.bytes_sent += filtered.records.length;
    counts.bytes_examined += filtered.counts.bytesExamined;
    counts.records_examined += filtered.counts.examined;
    counts.records_matched += filtered.counts.matched;
  }

  noteUnfiltered(source: Source, bytes: number): void {
    this.#readingOf(source).counts.bytes_sent += bytes;
  }

  /** Returns the requests of all kinds, and their bytes, since the last call. */
  takeTraffic(): Partial<Counts> {
    // A closed TLS socket may no longer report its byte counts.
    const { bytesRead = this.#bytesRead, bytesWritten = this.#bytesWritten } = this.socket;
    const traffic = {
      requests: this.#requests,
      bytes_received: Math.max(bytesRead - this.#bytesRead, 0),
      bytes_sent: Math.max(bytesWritten - this.#bytesWritten, 0),
    };
    [this.#requests, this.#bytesRead, this.#bytesWritten] = [0, bytesRead, bytesWritten];
    return traffic;
  }

  #readingOf({ reader, topic }: Source): TopicLoad {
    const name = reader.is === 'view' ? reader.view.name : topic;
    let reading = this.readings.get(name);
    if (reading === undefined) {
      const names = reader.is === 'view' ? { view: name } : { topic };
      reading = { names, counts: noCounts(), entry: undefined, activeAtMs: undefined };
      // `noteFetch` didn't count a topic's first fetch, because this entry didn't exist yet.
      if (reader.is !== 'view') reading.counts.requests = 1;
      this.readings.set(name, reading);
    }
    return reading;
  }
}
