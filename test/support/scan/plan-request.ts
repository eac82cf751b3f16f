/** Plans the body of `POST /v1/scan` as the service does, but without a runner that opens its log. */
import { queryOf } from '../../../src/server/http/scan-query.js';
import { checkLogName } from '../../../src/server/run/logs/logs.js';
import { logStateOf, planPartition } from '../../../src/engine/scan/plan/plan-partition.js';
import { type PlannedPartition, planSegments } from '../../../src/engine/scan/plan/plan-segments.js';
import { type PlanFacts, planScan } from '../../../src/engine/scan/plan/plan.js';
import type { RangePlan } from '../../../src/engine/scan/plan/plan-preview.js';
import type { PartitionLocation, ScanQuery } from '../../../src/engine/scan/plan/query.js';
import type { ListedPartition } from '../../../src/engine/source/files/listed-partition.js';
import type { ScanRequest } from '../../../src/api/scan-request.js';

/** `listed` stands for what a store has. A broker is taken for Kafka. */
export function planRequest(
  request: ScanRequest,
  input: Omit<PlanFacts, 'partition'> &
    Pick<ScanQuery, 'encoding' | 'framed' | 'wantsWholePages'> & { arrivedAtMs: number },
  listed?: ListedPartition,
): RangePlan {
  const query = queryOf(request, input);
  const partition = partitionOf(query.place, listed);
  const spec = planScan(query, { ...input, partition });
  return { spec, inline: partition.inline ?? [], deadlineAtMs: input.arrivedAtMs + spec.budgets.deadline_ms };
}

function partitionOf(place: PartitionLocation, listed: ListedPartition | undefined): PlannedPartition {
  if (listed !== undefined) return { segments: planPartition(listed), state: logStateOf(listed) };
  checkLogName(place);
  const { broker, segments, isolation } = place;
  if (broker === undefined) return planSegments(segments!, isolation);
  return { segments: [{ format: 'kafka', place: { broker }, baseOffset: 0, sealed: true, verifyChecksums: true }] };
}
