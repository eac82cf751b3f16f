/** Warns whoever creates a group that its topic doesn't exist (docs/contract/catalog.md §2). */
import { mayDo } from '../../../core/access/caller.js';
import { Refusal } from '../../../core/error-codes.js';
import type { Warning } from '../../../api/warnings.js';
import type { GroupCall } from '../route.js';
import { findLog } from './find-log.js';
import { abortedBy } from '../../../connectors/remote/aborted-by.js';

/** Programs create their groups at each start, so an unreachable broker must not hold them up for long. */
const TOPIC_LOOKUP_MS_MAX = 2000;

/** A failed lookup gives no warning and no error, because the group has already been created. */
export async function missingTopicWarnings(call: GroupCall): Promise<Warning[]> {
  const { trace, group } = call;
  const { caller } = trace;
  if (caller !== undefined && !mayDo(caller, 'filter:admin', group)) return [];
  using ending = abortedBy([trace.disconnected], TOPIC_LOOKUP_MS_MAX);
  try {
    // If the group has read records before, its stream and topic are evidently right.
    const progress = await call.catalog().progress.of(group);
    if (progress !== undefined && (progress.place !== undefined || progress.offsets.size > 0)) return [];
    const found = await findLog(call, { stream: group.stream, topic: group.topic }, undefined, ending.signal);
    return 'level' in found && found.level === 'mistake' ? [withoutLevel(found)] : [];
  } catch (thrown) {
    if (thrown instanceof Refusal || ending.signal.aborted) return [];
    throw thrown;
  }
}

function withoutLevel({ level: _level, ...rest }: Warning): Warning {
  return rest;
}
