/** What the inputs of one run of `winnow grep` share. */
import type { SearchQuery } from '../../../search/query.js';
import type { Adviser } from '../../faults.js';
import type { CompilingEngine } from '../../local-engine.js';
import type { GrepInput } from './run-share.js';
import type { GrepEvent, GrepLog } from './search.js';
import type { SpanRun } from './spans.js';
import type { Columns } from './columns.js';
import type { GrepPrinter } from './print.js';
import type { GrepStatus } from './status.js';
import type { Tally } from './tally.js';
import type { WhySample } from './why.js';
import type { Payloads } from '../payloads.js';

/** The parts that differ if a service reads the inputs. */
export interface RemoteGrep {
  readonly inputs: readonly GrepInput[];
  readonly advise: Adviser;
  payloadsOf(engine: CompilingEngine): Promise<Payloads>;
  log(run: GrepRun, log: GrepLog, query: Partial<SearchQuery>, signal: AbortSignal): AsyncIterable<GrepEvent>;
}

export interface GrepRun extends SpanRun {
  readonly remote: RemoteGrep | undefined;
  readonly payloads: Payloads;
  readonly columns: Columns | undefined;
  readonly tally: Tally | undefined;
  readonly printer: GrepPrinter;
  readonly status: GrepStatus;
  readonly sample: WhySample;
  /** The same records as they would be printed. Only set if they are rewritten. */
  readonly rewrittenSample: WhySample | undefined;
  readonly advise: Adviser;
  readonly outcome: Record<
    | 'hasTrouble'
    | 'isCutShort'
    | 'isHeldBack'
    | 'hasMetLimit'
    | 'hasLoss'
    | 'hasMismatch'
    | 'hasMatchOutOfRange'
    | 'hasToldOfRegistry',
    boolean
  >;
  /** What to say once the result is printed. */
  readonly lastNotes: Set<string>;
  /** The hints that the searches of logs have returned. They are printed if `sample` is empty, as with `--address`. */
  readonly searchHints: Set<string>;
  readonly hasOneInput: boolean;
  stopAll(): void;
}
