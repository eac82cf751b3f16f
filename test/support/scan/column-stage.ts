/** Runs scans of a store in this thread, with and without columns. The blocks are small, and kept in a map. */
import type {
  IdentifiedSchema,
  RegistrySchema,
  SchemaAnswers,
  SchemaName,
} from '../../../src/engine/codec/schema-source.js';
import type { Outcome } from '../../../src/core/record/verdict.js';
import type { EvaluationLimits } from '../../../src/engine/filter/ir.js';
import { Evaluator } from '../../../src/engine/filter/reference/evaluate.js';
import { sharedDecoders } from '../../../src/engine/scan/compile/payload-decoders.js';
import { ExplainingProgram } from '../../../src/engine/scan/preview/explaining-program.js';
import type { BlockName, ColumnReport } from '../../../src/engine/scan/columns/exchange.js';
import { openSegmentSource } from '../../../src/engine/scan/segment-place.js';
import type { SliceRunner } from '../../../src/engine/scan/slice.js';
import type { BlockTask } from '../../../src/engine/scan/task.js';
import { Stores } from '../../../src/engine/source/files/store.js';
import { newKernel } from '../kernel.js';
import { newRunner, scan, type ScanOptions, SteppingClock } from './scan-harness.js';

const keyOf = ({ segmentKey, index }: BlockName) => `${segmentKey} ${index}`;
const KERNELS = [newKernel(), undefined];

/** Where the stage's workers find the schemas that records name. */
export interface StageSchemas {
  readonly schemas?: readonly IdentifiedSchema[];
  readonly registry?: (name: SchemaName) => RegistrySchema | null;
  readonly origin?: string;
}

class OracleProgram extends ExplainingProgram {
  private readonly oracle: Evaluator;

  constructor(oracle: Evaluator, limits: EvaluationLimits) {
    super(limits);
    this.oracle = oracle;
  }

  evaluate(): Outcome {
    const { oracle, record, limits } = this;
    return oracle.counted(oracle.evaluate(record, limits), record, limits);
  }
}

export class ColumnStage {
  readonly blocks = new Map<string, Uint8Array>();
  readonly stores: Stores;
  readonly totals = { skipped: 0, stale: 0, bytesRead: 0 };
  readonly clock = new SteppingClock(0);
  /** The time of day. By default every file has settled. */
  unixMs = Infinity;
  /** Set it to mimic a file system whose change times can't be trusted. */
  fileVersion: string | undefined;
  private wanted: BlockTask[] = [];
  /** For each worker, the registry's answers that its tasks carry. */
  private readonly answers: SchemaAnswers['answers'][number][][] = [];
  private readonly registry: StageSchemas['registry'];
  private readonly plain: SliceRunner;
  private readonly oracle: SliceRunner;
  /** One on each engine, so that each reads the other's blocks. */
  private readonly runners: readonly SliceRunner[];

  constructor(folder: string, spanBytes: number, { schemas = [], registry, origin = '' }: StageSchemas = {}) {
    this.registry = registry;
    this.stores = new Stores({ data: { folder } });
    const openSegment = this.open.bind(this);
    const blocks = { epoch: 0, read: (name: BlockName) => this.blocks.get(keyOf(name)) };
    const columns = { blocks, spanBytes, wallClock: { unixMs: () => this.unixMs }, isAllowed: () => true };
    const deps = {
      clock: this.clock,
      openSegment,
      schemas,
      schemaOptions: { hasRegistry: registry !== undefined, idBytes: 4, origin },
    } as const;
    this.plain = this.following(newRunner(deps));
    this.oracle = this.following(explaining(newRunner(deps)));
    this.runners = KERNELS.map((kernel) => this.following(this.reporting(newRunner({ ...deps, kernel, columns }))));
  }

  /** Scans with the obvious evaluator. The request has one filter. */
  byOracle(request: object, options?: ScanOptions) {
    return scan([this.oracle], request, options);
  }

  without(request: object, options?: ScanOptions) {
    return scan([this.plain], request, options);
  }

  with(request: object, options?: ScanOptions) {
    return scan(this.runners, request, options);
  }

  /** Builds the blocks that scans have missed, each with up to `following` more. */
  build(following = 0, runner = 0): void {
    for (const task of this.wanted.splice(0)) {
      let { block } = task;
      for (let left = following; left >= 0 && block !== undefined; left--) {
        const { made, next } = this.runners[runner]!.build({ ...task, block });
        if (made !== undefined) this.blocks.set(keyOf(made), made.bytes.slice());
        block = next;
      }
    }
  }

  /** Asks the registry again for all schemas, as the main thread does after its cache has evicted them. */
  fetchAgain(): void {
    for (const answer of this.answers.flat()) Object.assign(answer, { schema: this.registry!(answer.name) });
  }

  forget(): void {
    this.blocks.clear();
    this.wanted = [];
  }

  private open(...segment: Parameters<typeof openSegmentSource> extends [unknown, ...infer Rest] ? Rest : never) {
    const source = openSegmentSource(this.stores, ...segment);
    const read = source.read.bind(source);
    source.read = (position, into, at, length) => {
      this.totals.bytesRead += length;
      return read(position, into, at, length);
    };
    return Object.assign(source, this.fileVersion && { file: { version: this.fileVersion, changedAtMs: 0 } });
  }

  /** Gives each task the registry's answers, as the main thread does. */
  private following(runner: SliceRunner): SliceRunner {
    const { schemaCache } = runner.compiler;
    const [run, build] = [runner.run.bind(runner), runner.build.bind(runner)];
    const answers: SchemaAnswers['answers'][number][] = [];
    this.answers.push(answers);
    const told = <Reply>(task: () => Reply): Reply => {
      schemaCache.learn({ answers, isFlooded: false });
      const reply = task();
      answers.push(...schemaCache.takeWanted().map((name) => ({ name, schema: this.registry!(name) })));
      return reply;
    };
    runner.run = (task) => told(() => run(task));
    runner.build = (task) => {
      const known = answers.length;
      const reply = told(() => build(task));
      return answers.length === known ? reply : told(() => build(task));
    };
    return runner;
  }

  private reporting(runner: SliceRunner): SliceRunner {
    const run = runner.run.bind(runner);
    runner.run = (task) => {
      const reply = run(task);
      if ('ok' in reply) this.take(reply.ok.columns!, task);
      return reply;
    };
    return runner;
  }

  private take(report: ColumnReport, { scanKey, spec }: Pick<BlockTask, 'scanKey' | 'spec'>): void {
    for (const block of report.wanted)
      this.wanted.push({ kind: 'block', scanKey, spec, segment: block.segment, block });
    this.totals.skipped += report.recordsSkipped;
    this.totals.stale += report.stale.length;
  }
}

function explaining(runner: SliceRunner): SliceRunner {
  const { regex, limits } = runner.compiler;
  const run = runner.run.bind(runner);
  runner.run = (task) =>
    run(task, {
      entry: (entry) => entry,
      program({ entries, schemas }) {
        const { lowered } = entries[0]!;
        return new OracleProgram(new Evaluator(lowered, sharedDecoders(schemas)(lowered), regex), limits);
      },
    });
  return runner;
}

/** Everything in a reply but its id and the text of its continuations. Pages of different filters may come in any order. */
export function replyOf(result: ReturnType<typeof scan>) {
  if ('problem' in result) return result;
  const pages = result.pages.toSorted((a, b) => a.id.localeCompare(b.id));
  return { pages: pages.map(withoutToken), filters: result.filters.map(withoutToken), damage: result.damage };
}

function withoutToken(value: object): object {
  return { ...value, continuation: '', request_id: '' };
}
