/**
 * A tiny scan that each worker runs before the service reports ready. It covers the whole path, from compiling a filter
 * to encoding a page.
 */
import type { Clock } from '../../core/clock.js';
import { DEADLINE_MS_MAX, PROGRESS_MS_CAP } from '../../core/limits/limits.js';
import { planSegments } from '../../engine/scan/plan/plan-segments.js';
import { planScan } from '../../engine/scan/plan/plan.js';
import { locateSegments } from '../../engine/scan/plan/query.js';
import type { SliceTask } from '../../engine/scan/task.js';
import { firstSliceTask } from './slice-driver.js';
import { sharedCopyOf } from '../../core/copy-bytes.js';

const NAME = 'warm-up';
const FILTER = '{"v":1,"evaluator_version":1,"expr":{"present":"a"},"codec":"json"}';
const SEGMENT = '{"a":1}\n{"b":1}\n';

/** Builds the scan's task. It succeeds only if the worker can produce a page. */
export function warmUpTask(clock: Clock): SliceTask {
  const partition = planSegments([{ format: 'ndjson', bytes: new TextEncoder().encode(SEGMENT) }]);
  const filters = [{ filter_text: FILTER }];
  const query = { place: locateSegments([]), filters, encoding: 'json', framed: false } as const;
  const spec = planScan(query, {
    partition,
    requestId: NAME,
    caps: {
      count: 1,
      max_reply_bytes: 1024,
      max_examined: 2,
      max_examined_bytes: 1024,
      deadline_ms: DEADLINE_MS_MAX,
      pages: 1,
      progress_ms: PROGRESS_MS_CAP,
    },
  });
  const bounds = { recordsMax: 2, bytesMax: 1024, timeMaxMs: 1_000 };
  const deadlineAtMs = clock.nowMs() + spec.budgets.deadline_ms;
  return firstSliceTask({ spec, scanKey: NAME, inline: partition.inline.map(sharedCopyOf), bounds, deadlineAtMs });
}
