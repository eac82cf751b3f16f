/**
 * A side that scans a segment with any number of filters through the worker's own code, slice by slice, on this thread:
 * compiled filters, scan loop, pages, state. Only the threads and the socket are left out.
 */
import type { SchemaAnswers } from '../../src/engine/codec/schema-source.js';
import { GLUE_NAME_START } from '../../src/core/record/glue-frame.js';
import { planSegments } from '../../src/engine/scan/plan/plan-segments.js';
import { planScan } from '../../src/engine/scan/plan/plan.js';
import { SliceRunner } from '../../src/engine/scan/slice.js';
import { CONTROL_CELLS, type ScanState, type SliceReply } from '../../src/engine/scan/task.js';
import { inlineSource } from '../../src/engine/source/inline.js';
import { openFile } from '../../src/engine/source/files/stored-file.js';
import { packedForThread } from '../../src/api/msgpack.js';
import type { AnyFilter } from '../../test/support/datasets/other-languages.js';
import { Checksum, type Engine, type Side } from '../support/harness.js';
import { kernelOf, regex } from './programs.js';
import { decodeMsgpackFrames } from '../../test/support/msgpack-frames.js';

/** The bounds that the service has by default. */
const BOUNDS = { recordsMax: 4096, bytesMax: 1 << 20, timeMaxMs: 10 };

const CAPS = {
  count: 1000,
  max_reply_bytes: 8 << 20,
  max_examined: 1e9,
  max_examined_bytes: 1024 ** 4,
  deadline_ms: 60_000,
  pages: 10_000,
  progress_ms: 60_000,
};

/** What a request may say of its segment. */
export interface SegmentOptions {
  /** Default `iggy`. */
  readonly format?: 'iggy' | 'kafka';
  readonly verify_checksums?: boolean;
}

/**
 * Scans `segment`, an inline segment or the path of a file, with all filters in one pass. The checksum is of the offsets that
 * the first filter selects, so a side with more filters has to give it exactly what it gets alone.
 * With `registry`, the worker has a schema registry that gives these answers at once.
 */
export function sliceSide(
  engine: Engine,
  name: string,
  segment: SharedArrayBuffer | string,
  filters: readonly AnyFilter[],
  segmentOptions: SegmentOptions = {},
  registry?: SchemaAnswers,
): Side {
  const slices = slicesOf(engine, name, segment, filters, segmentOptions, registry);
  return {
    name,
    run() {
      const checksum = new Checksum();
      for (const { pages } of slices()) {
        for (const { filter, bytes } of pages) {
          if (filter !== 0) continue;
          const [page] = decodeMsgpackFrames(bytes) as { offsets: number[] }[];
          for (const offset of page!.offsets) checksum.add(offset);
        }
      }
      return checksum.value;
    },
  };
}

/** The slices of a scan, each time it is called. */
function slicesOf(
  engine: Engine,
  name: string,
  segment: SharedArrayBuffer | string,
  filters: readonly AnyFilter[],
  segmentOptions: SegmentOptions = {},
  registry?: SchemaAnswers,
): () => Iterable<SliceReply> {
  const isGlue = registry?.answers.some((answer) => String(answer.name).startsWith(GLUE_NAME_START)) === true;
  const runner = new SliceRunner({
    clock: performanceClock,
    regex,
    kernel: kernelOf(engine),
    schemaOptions: { hasRegistry: registry !== undefined, isGlue, idBytes: 4, origin: '' },
    continuationKeys: [Buffer.from('a key for benchmarks only')],
    openSegment: () => (typeof segment === 'string' ? openFile(segment) : inlineSource(segment)),
    onFault(fault) {
      throw fault;
    },
  });
  const partition = planSegments([{ format: 'iggy', bytes: new Uint8Array(0), ...segmentOptions }]);
  const spec = planScan(
    {
      place: { source: { stream: 's', topic: 't' }, partition_id: 0 },
      filters: filters.map((filter, i) => ({
        id: `f${i}`,
        ...('filter_text' in filter ? filter : { filter_text: JSON.stringify(filter) }),
      })),
      reply: 'offsets',
      count: CAPS.count,
      pages: CAPS.pages,
      max_examined: CAPS.max_examined,
      max_examined_bytes: CAPS.max_examined_bytes,
      encoding: 'msgpack',
      wantsWholePages: true,
    },
    { partition, requestId: name, caps: CAPS },
  );
  const encoded = packedForThread({ ...spec, schemas: listedSchemas(filters, registry) });
  const specBytes = new SharedArrayBuffer(encoded.length);
  new Uint8Array(specBytes).set(encoded);
  return function* slices() {
    const control = new SharedArrayBuffer(CONTROL_CELLS * Int32Array.BYTES_PER_ELEMENT);
    for (let state: ScanState | null = null; ;) {
      runner.compiler.schemaCache.learn(registry);
      const reply = runner.run({
        kind: 'slice',
        scanKey: name,
        spec: specBytes,
        control,
        inline: typeof segment === 'string' ? [] : [segment],
        state,
        bounds: BOUNDS,
        deadlineAtMs: Infinity,
      });
      if ('problem' in reply) throw new Error(`${name}: ${reply.problem.detail}`);
      yield reply.ok;
      if (reply.ok.done) return;
      state = reply.ok.state;
    }
  };
}

/** The schemas that the service fetches before a scan, because its filters list them. */
function listedSchemas(filters: readonly AnyFilter[], registry: SchemaAnswers | undefined): object[] {
  const ids = new Set<unknown>(filters.flatMap(({ schema_refs = [] }) => schema_refs));
  return (
    registry?.answers.filter(({ name }) => ids.has(name)).map(({ schema }) => ({ ...schema, isFetched: true })) ?? []
  );
}

const performanceClock = { nowMs: () => performance.now() };
