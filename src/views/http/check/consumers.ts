/** Finds the topics that the consumers of a group or a saved filter read (docs/contract/filter-check.md "Request"). */
import type { Action } from '../../../core/access/permission.js';
import { refuse } from '../../../core/error-codes.js';
import type { Finding } from '../../../api/filter-request.js';
import { note } from '../../../api/findings.js';
import type { RouteCall } from '../../../server/http/route.js';
import type { Reading } from './filter-findings.js';
import { type CheckedTopic, findLog } from '../../../server/http/routes/find-log.js';

export const CHECK_BINDING_ACTIONS: readonly Action[] = ['filter:read', 'filter:admin'];
const CHECK_REVISION_ACTIONS: readonly Action[] = ['filter:read', 'filter:write'];

/** The topics that the consumers read, and findings to report if those aren't known. */
export interface Consumers {
  readonly readings: readonly Reading[];
  readonly findings?: readonly Finding[];
}

export async function consumersOfGroup(call: RouteCall, source: CheckedTopic, group: string): Promise<Consumers> {
  call.trace.permit(CHECK_BINDING_ACTIONS, { ...source, group });
  await call.groupMonitor?.saved();
  const progress = await call.catalog().progress.of({ ...source, group });
  const last = progress?.place === 'listener' ? { broker: source.stream } : progress?.place;
  if (last === undefined && progress !== undefined && progress.offsets.size > 0) {
    // The group has stored offsets, so its names aren't misspelt. It may read segments given in its requests.
    const found = await findLog(call, source);
    if ('level' in found && found.level === 'mistake')
      return {
        readings: [],
        findings: [note('no_records', "The service doesn't know where the group's records are.")],
      };
  }
  return { readings: [{ source, group, place: last }] };
}

/**
 * Finds who gets a saved filter's next revision: only clients in `kafka.clients`. Groups and views keep their revision.
 */
export function consumersOfSaved(call: RouteCall, name: string, topic: string | undefined): Consumers {
  call.trace.permit(CHECK_REVISION_ACTIONS, undefined);
  const isNamed = [...(call.config.kafka?.clients.values() ?? [])].includes(name);
  const topics = topic === undefined ? (call.kafka?.proxyState.namedReads.topicsOf(name) ?? []) : [topic];
  const readings = topics.map((one): Reading => {
    const stream = proxyStream(call);
    return { source: { stream, topic: one }, place: { broker: stream } };
  });
  if (readings.length > 0 || !isNamed) return { readings };
  const hint =
    `The clients that kafka.clients gives ${name} get it at once. None has read through this replica yet, so the ` +
    "filter wasn't tried on records. To try it, name their topic.";
  return { readings, findings: [note('no_records', hint)] };
}

export function proxyStream({ config }: RouteCall): string {
  const advice = 'Set kafka.listen, kafka.broker and a catalog, or give winnow serve --kafka and --catalog.';
  return config.kafka?.stream ?? refuse('unsupported', `That needs the Kafka listener. ${advice}`);
}
