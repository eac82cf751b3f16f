/**
 * Runs whole previews and diffs in this thread, as `scan-harness.ts` does for scans. Each slice goes to the next
 * runner, and the results so far are cloned in between.
 */
import type { Problem } from '../../../src/core/error-codes.js';
import { diffSlice } from '../../../src/engine/scan/preview/diff.js';
import { planDiff, planPreview } from '../../../src/engine/scan/plan/plan-preview.js';
import type { RangePlan } from '../../../src/engine/scan/plan/plan-preview.js';
import { previewSlice } from '../../../src/engine/scan/preview/preview.js';
import type { SliceRunner } from '../../../src/engine/scan/slice.js';
import {
  CONTROL_CELLS,
  type SliceBounds,
  type SliceTask,
  type ExplainReply,
  type WorkerReply,
} from '../../../src/engine/scan/task.js';
import { checked } from '../../../src/api/check.js';
import { packedForThread } from '../../../src/api/msgpack.js';
import {
  type DiffReply,
  DiffReplySchema,
  type DiffRequest,
  DiffRequestSchema,
  type PreviewReply,
  PreviewReplySchema,
  type PreviewRequest,
  PreviewRequestSchema,
} from '../../../src/api/preview.js';
import { CAPS, newRunner, WIDE_BOUNDS } from './scan-harness.js';

/** What plans are made from beside the request. */
export const RANGE_INPUT = { requestId: 'request', arrivedAtMs: 0, caps: CAPS };

export interface Runs {
  readonly runners?: readonly SliceRunner[];
  readonly bounds?: SliceBounds;
  /** True cancels before that slice. */
  readonly cancelBefore?: (slice: number) => boolean;
}

let keys = 0;

/** Runs all slices as the service does, each on the next runner, with what was found cloned in between. */
function watched<Found, Answer>(
  plan: RangePlan,
  { runners = [newRunner()], bounds = WIDE_BOUNDS, cancelBefore = () => false }: Runs,
  run: (runner: SliceRunner, slice: SliceTask, found: Found | null) => WorkerReply<ExplainReply<Found, Answer>>,
): { readonly answer: Answer; readonly slices: number } | { readonly problem: Problem } {
  keys += 1;
  const common = {
    kind: 'slice',
    scanKey: `watched-${keys}`,
    spec: shared(packedForThread(plan.spec)),
    control: new SharedArrayBuffer(4 * CONTROL_CELLS),
    inline: plan.inline.map(shared),
    bounds,
    deadlineAtMs: plan.deadlineAtMs,
  } as const;
  let before: ExplainReply<Found, Answer> | null = null;
  for (let slice = 0; ; slice += 1) {
    if (cancelBefore(slice)) Atomics.store(new Int32Array(common.control), 0, 1);
    const runner = runners[slice % runners.length]!;
    const reply = run(runner, { ...common, state: before?.state ?? null }, before?.found ?? null);
    if ('problem' in reply) return reply;
    before = structuredClone(reply.ok);
    if (before.answer !== undefined) return { answer: before.answer, slices: slice + 1 };
  }
}

function shared(bytes: Uint8Array): SharedArrayBuffer {
  const memory = new SharedArrayBuffer(bytes.length);
  new Uint8Array(memory).set(bytes);
  return memory;
}

/** The reply, checked against its schema, or the problem. */
export function tryPreview(request: object, runs: Runs = {}) {
  const { scan: plan, job } = planPreview(checked(PreviewRequestSchema, request) as PreviewRequest, RANGE_INPUT);
  return watched(plan, runs, (runner, slice, found: Parameters<typeof previewSlice>[1]['found']) =>
    previewSlice(runner, { ...job, slice, found }),
  );
}

/** As {@link tryPreview}, for previews that must not end in a problem. */
export function preview(request: object, runs: Runs = {}): PreviewReply {
  const ended = tryPreview(request, runs);
  if ('problem' in ended) throw new Error(JSON.stringify(ended.problem));
  expectSchema(PreviewReplySchema, ended.answer);
  return ended.answer;
}

/** Checks the JSON form of a reply, in which bigints are text, against its schema. */
export function expectSchema(schema: typeof PreviewReplySchema | typeof DiffReplySchema, reply: object): void {
  checked(schema, JSON.parse(JSON.stringify(reply, (_, value) => (typeof value === 'bigint' ? String(value) : value))));
}

/** The reply or the problem. */
export function tryDiff(request: object, runs: Runs = {}) {
  const { scan: plan, job } = planDiff(checked(DiffRequestSchema, request) as DiffRequest, RANGE_INPUT);
  return watched(plan, runs, (runner, slice, found: Parameters<typeof diffSlice>[1]['found']) =>
    diffSlice(runner, { ...job, slice, found }),
  );
}

/** As {@link tryDiff}, for diffs that must not end in a problem. */
export function diff(request: object, runs: Runs = {}): DiffReply {
  const ended = tryDiff(request, runs);
  if ('problem' in ended) throw new Error(JSON.stringify(ended.problem));
  expectSchema(DiffReplySchema, ended.answer);
  return ended.answer;
}
