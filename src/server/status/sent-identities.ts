/**
 * Remembers the log identities of the pages most recently sent to each group. A log identity (core/log-identity.ts)
 * changes when the log is purged or recreated.
 *
 * Clients of the first release acknowledge without `log_identity`. The service fills it in from here, so these clients
 * notice a purge too. After a restart or on another replica the identity isn't known, and is stored at the group's next
 * read instead. The leader epoch is filled in likewise, for clients that don't know `log_mark`.
 */
import type { Acknowledgment } from '../catalog/catalog.js';
import { SENT_PAGES_KEPT, SENT_PARTITIONS_KEPT } from '../../core/limits/read-limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import type { ScanSpec } from '../../engine/scan/plan/spec.js';
import type { PageOut } from '../../engine/scan/task.js';

type Reader = Pick<Acknowledgment, 'generation' | 'group_id' | 'policy_generation' | 'partition_id'>;

export class SentIdentities {
  /** By group and partition: the ends of the last pages, ascending. */
  readonly #pages = new RecentlyUsed<readonly NonNullable<PageOut['end']>[]>(SENT_PARTITIONS_KEPT, Infinity);

  note(spec: ScanSpec, { filter, end }: PageOut): void {
    const group = spec.filters[filter]!.resolved?.group;
    if (group === undefined || end === undefined) return;
    const key = keyOf(spec, { ...group, generation: spec.generation, partition_id: spec.partitionId });
    const before = this.#pages.get(key)?.filter(({ offset }) => offset < end.offset) ?? [];
    this.#pages.set(key, [...before, end].slice(-SENT_PAGES_KEPT), 0);
  }

  /** Fills in the log identity of the page with the acknowledged offset, if the client's is missing or a prefix. */
  withLogIdentity(acknowledgment: Acknowledgment): Acknowledgment {
    const pages = this.#pages.get(keyOf(acknowledgment.group, acknowledgment));
    const page = pages?.find(({ offset }) => offset >= acknowledgment.offset);
    const own = acknowledgment.log_identity;
    if (page === undefined || (own !== undefined && !page.logIdentity.startsWith(`${own}/`))) return acknowledgment;
    return { ...acknowledgment, log_identity: page.logIdentity };
  }
}

/** A reset raises the policy generation, so what was sent before it is never found again. */
function keyOf({ stream, topic }: Pick<ScanSpec, 'stream' | 'topic'>, reader: Reader): string {
  const { generation, group_id, policy_generation, partition_id } = reader;
  return JSON.stringify([stream, topic, generation, group_id, policy_generation, partition_id]);
}
