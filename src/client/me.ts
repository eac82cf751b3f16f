/**
 * Tells a program what its key or token allows, so that it offers only that (docs/reference/client.md). The answers
 * come from the service's own rules, applied to the grants at the time of `winnow.me()`. The answer is also false for a
 * feature that the service doesn't offer.
 */
import { type Caller, mayDo, maySeeView, permit, type PermissionCheck } from '../core/access/caller.js';
import { grantIn } from '../core/access/grant.js';
import type { Action, Resource } from '../core/access/permission.js';
import { topicAccess, type WantedLog } from '../core/access/scan-access.js';
import { isAllowed } from '../core/error-codes.js';
import { viewKey } from '../core/view-key.js';
import type { MeReply } from '../api/capabilities.js';

/** `change` gives a group any filter, and creates the group if needed. `pause` also stands for resume. */
export type GroupRights = Record<'see' | 'readFilter' | 'change' | 'release' | 'pause' | 'skip' | 'reset', boolean>;

/** `change` also stands for create. */
export type ViewRights = Record<'see' | 'readFilter' | 'change' | 'pause' | 'skip' | 'delete', boolean>;

export class Me {
  /** The reply of `GET /v1/me`. */
  readonly info: MeReply;
  private readonly caller: Caller | undefined;

  constructor(info: MeReply) {
    const { name = '', grants } = info;
    this.info = info;
    this.caller = grants && { name, identity: name, grant: grantIn(grants) };
  }

  /** True if the caller may list sources and topics. */
  mayBrowse(): boolean {
    return this.caller?.grant.scopes.includes('scan') ?? true;
  }

  /**
   * True if the caller may search a topic with the filter of `group`, or else with any filter. Previews, diffs, fields
   * and histograms show rejected records, so ask without `group` for them.
   */
  maySearch(log: WantedLog, group?: string): boolean {
    const { caller, info } = this;
    const permitted: PermissionCheck = (actions, resource) => permit(caller, 0, actions, resource);
    const proxyBroker = info.kafka?.needs_broker_grant ? info.kafka.stream : undefined;
    const asking = { caller, callerNow: () => caller, permit: permitted, proxyBroker };
    return (group === undefined || info.has_catalog) && isAllowed(() => topicAccess(asking, log, group));
  }

  /** True if `action` is allowed on `group`. Without `group`, checks it for saved filters that no group owns. */
  may(action: Action, group?: Resource): boolean {
    return this.info.has_catalog && (this.caller === undefined || mayDo(this.caller, action, group));
  }

  /** Pausing a group pauses its filter's revision. So if the filter `isShared`, it needs permission on all groups. */
  onGroup(group: NonNullable<Resource>, { isShared = false } = {}): GroupRights {
    const [readFilter, change] = [this.may('filter:read', group), this.may('filter:admin', group)];
    const [see, reset] = [this.may('source:read', group), this.may('offset:store', group)];
    const pause = readFilter && (isShared ? this.may('filter:admin') : change);
    // A skip also needs read access, because it reads the log to check that it skips no other record.
    return { see, readFilter, change, release: change, pause, skip: see && reset, reset };
  }

  /** `base` is the topic that the view filters. */
  onView(name: string, base: string, { private: isPrivate = false } = {}): ViewRights {
    const { kafka } = this.info;
    const may = (action: Action, topic = name): boolean =>
      kafka !== undefined && this.may(action, viewKey(kafka.stream, topic));
    const source = { stream: kafka?.stream ?? '', topic: base };
    const mayPublish = !isPrivate || this.maySearch({ source, broker: source.stream });
    return {
      see: kafka !== undefined && maySeeView(this.caller, { ...source, name, private: isPrivate }),
      readFilter: may('filter:read'),
      change: may('filter:admin') && may('filter:admin', base) && mayPublish,
      pause: may('filter:admin'),
      skip: may('offset:store'),
      delete: may('filter:delete'),
    };
  }
}
