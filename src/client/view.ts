/**
 * A view: a name that Kafka clients read like a topic, and that stands for a topic and a filter
 * (docs/contract/views.md). Constructing this object doesn't call the service.
 */
import type { FieldLists, GivenOptions } from '../core/options/filter-options.js';
import type { DeliveryOptions } from '../core/options/view-options.js';
import type { WhyReply, WhyRequest } from '../api/view-why.js';
import type { ViewHistory } from '../api/view-history.js';
import type { ViewCheck, ViewObject, ViewStatus } from '../api/views.js';
import { change, type ChangeOptions, definitionBody, type CheckedDefinition, type Warned } from './change.js';
import type { Connection } from './connection.js';
import { type OptionNames, warnOfUnknownOptions } from './unknown-options.js';

/** A filter of the view's own. Its `keep`, `hide` and `hash` are lists of paths, such as `user.email`. */
export interface ViewDefinition extends CheckedDefinition, DeliveryOptions {}

/** Lists and options without a filter. A new view then has every record. */
export type ViewLists = Omit<ViewDefinition, 'filter'>;

/** That, or a revision of a saved filter. Beside a revision, a list can only be empty, to stop hiding fields. */
export type ViewFilter =
  | ViewDefinition
  | ({ readonly filter_id: number; readonly revision: number } & FieldLists & GivenOptions<'as_table'>);

/** In place of a filter: the records that this other view can't read or rewrite, as they are stored. */
export interface ViewFaults {
  readonly faults_of: string;
}

export interface ChangeViewOptions extends ChangeOptions {
  /**
   * Says that readers are meant to get records, fields or values that the view has kept from them. With `views.strict`
   * the service refuses such a change without it. It holds for this call alone, and waives no other finding.
   */
  readonly widen?: boolean | undefined;
  /** Says that a tenant's view is to be that no longer, so that its filter may select other tenants' records. */
  readonly leaveTenant?: boolean | undefined;
  /** Makes the view a tenant's, as with `org == "acme"`. Its filter must have that condition, from now on. */
  readonly tenantCondition?: string | undefined;
  /** As in {@link View.setByteRate}. Without it, the view keeps its rate. */
  readonly byteRate?: number | null | undefined;
}

/** `widen` is for a view that had this name and was deleted, since its readers still have their rights. */
export interface CreateViewOptions extends ChangeViewOptions {
  /** Its consumers then need Read on the view's topic, and no right on its base. A change of filter keeps this. */
  readonly private?: boolean | undefined;
}

export interface DeleteViewOptions extends ChangeOptions {
  /** Also deletes the view's empty topic, and with it its groups' offsets. First look for `topic_warning` in the status. */
  readonly deleteTopic?: boolean;
  /** Makes that topic an ordinary one instead, even if groups have offsets there. They are moved to 0. */
  readonly giveBack?: boolean;
}

const CREATE_OPTIONS: OptionNames<CreateViewOptions> = {
  private: true,
  widen: true,
  leaveTenant: true,
  tenantCondition: true,
  byteRate: true,
  operationId: true,
  ifChangedAt: true,
};

export class View {
  private readonly connection: Connection;
  private readonly path: string;

  constructor(connection: Connection, name: string) {
    this.connection = connection;
    this.path = `/v1/views/${encodeURIComponent(name)}`;
  }

  /**
   * Throws what {@link create} would throw about this name and `topic`, and changes nothing. It warns `topic_exists` if
   * the view would take over a topic that accepts writes, `other_winnow` if the name may be another catalog's view, and
   * `base_differs` if that view had another base. For a private view it has the warnings about ACLs too, and
   * `notes` where a cloud's roles grant rights.
   */
  check(topic: string, options?: Pick<CreateViewOptions, 'private'>): Promise<ViewCheck> {
    const body = { topic, ...privacyOf(options) };
    return this.connection.askAgain({ method: 'POST', path: `${this.path}/check`, body });
  }

  /**
   * Creates the view of `topic`, and its empty topic on the broker. The same definition again changes nothing. With
   * lists and no filter, it has every record. A view of faults has the `topic` of the view that it follows.
   */
  create(
    topic: string,
    filter: ViewFilter | ViewLists | ViewFaults,
    options?: CreateViewOptions,
  ): Promise<Warned<ViewObject>> {
    warnOfUnknownOptions("A view's create()", options, CREATE_OPTIONS);
    const body = {
      topic,
      ...privacyOf(options),
      ...wideningOf(options),
      byte_rate: options?.byteRate,
      ...bodyOf(filter),
    };
    return change(this.connection, { method: 'PUT', path: this.path, body }, options);
  }

  /**
   * Replaces the filter and its lists. The new one applies from each consumer's position on. If the view hides fields,
   * repeat its lists and its `hash_context`, or give empty ones to stop that. With no list at all this throws `conflict`.
   * If it only lacks one, the warning comes when readers already get the fields, unless the service has `views.strict`.
   * So call `filters.check` first. Other options that you leave out, such as `fault_policy`, get their defaults, with the
   * warning `option_reset`. A filter without `as_table` keeps the view's, and `'none'` turns it off.
   */
  change(filter: ViewFilter | ViewFaults, options?: ChangeViewOptions): Promise<Warned<ViewObject>> {
    const path = `${this.path}?replace=true`;
    const body = { ...wideningOf(options), byte_rate: options?.byteRate, ...bodyOf(filter) };
    return change(this.connection, { method: 'PUT', path, body }, options);
  }

  /** Returns the view with its filter, problems, faults and groups. */
  status(options?: ViewStatusOptions): Promise<ViewStatus> {
    return askStatus(this.connection, this.path, options);
  }

  /** Says for each group what became of one record. It needs `filter:read` on the view, and the right to search its base. */
  why(record: WhyRequest): Promise<WhyReply> {
    return this.connection.askAgain({ method: 'POST', path: `${this.path}/why`, body: record });
  }

  /** Returns the filters that the view has run, oldest first, with its groups' offsets at each change. */
  history(): Promise<ViewHistory> {
    return this.connection.askAgain({ path: `${this.path}/history` });
  }

  /** Ends the warning of a schema drift in these of `schema_drift.fields`. Returns those that had a warning. */
  async acceptDrift(fields: readonly string[]): Promise<string[]> {
    const path = `${this.path}/accept-drift`;
    return (await this.connection.askAgain<{ fields: string[] }>({ method: 'POST', path, body: { fields } })).fields;
  }

  /** Consumers then get nothing, and keep their positions. */
  pause(options?: ChangeOptions): Promise<ViewObject> {
    return change(this.connection, { method: 'PATCH', path: this.path, body: { paused: true } }, options);
  }

  resume(options?: ChangeOptions): Promise<ViewObject> {
    return change(this.connection, { method: 'PATCH', path: this.path, body: { paused: false } }, options);
  }

  /** Limits the bytes a second that each replica sends to all its Kafka consumers together. Null removes the limit. */
  setByteRate(byteRate: number | null, options?: ChangeOptions): Promise<ViewObject> {
    return change(this.connection, { method: 'PATCH', path: this.path, body: { byte_rate: byteRate } }, options);
  }

  /** Drops one record for all readers. Throws `conflict` unless the view is stuck at it. */
  async skip(partitionId: number, offset: number): Promise<void> {
    const body = { partition_id: partitionId, offset };
    await this.connection.askAgain({ method: 'POST', path: `${this.path}/skip`, body });
  }

  /**
   * Like {@link skip}, for all views of its base that the caller may move, and returns their number. Each drops the
   * record only if it would stop there.
   */
  async skipInAllViews(partitionId: number, offset: number): Promise<number> {
    const body = { partition_id: partitionId, offset, all_views: true };
    return (await this.connection.askAgain<{ views: number }>({ method: 'POST', path: `${this.path}/skip`, body }))
      .views;
  }

  /**
   * Gives back a topic that the view took over, and then warns `topic_given_back`. If groups have offsets there, it warns
   * `topic_kept` instead.
   */
  delete({ deleteTopic = false, giveBack = false, ...options }: DeleteViewOptions = {}): Promise<Warned<ViewObject>> {
    // An older service refuses a parameter that it doesn't know.
    const path = `${this.path}?delete_topic=${deleteTopic}${giveBack ? '&give_back=true' : ''}`;
    return change(this.connection, { method: 'DELETE', path }, options);
  }
}

/** An older service refuses a member that it doesn't know. */
function privacyOf(options: Pick<CreateViewOptions, 'private'> | undefined): object {
  return options?.private ? { private: true } : {};
}

/** As for `private`, each member is sent only if it is set. */
export function wideningOf(
  options: Pick<ChangeViewOptions, 'widen' | 'leaveTenant' | 'tenantCondition'> | undefined,
): object {
  return {
    ...(options?.widen === true && { widen: true }),
    ...(options?.leaveTenant === true && { leave_tenant: true }),
    ...(options?.tenantCondition !== undefined && { tenant_condition: options.tenantCondition }),
  };
}

function bodyOf(filter: ViewFilter | ViewLists | ViewFaults): object {
  return 'filter' in filter ? definitionBody(filter) : filter;
}

export interface ViewStatusOptions {
  /** Gives each group its `match_lag`, where the service can measure it. That can take 5 s longer. */
  readonly matchLag?: boolean;
}

/** A service up to 0.6.0 refuses the parameter `match_lag`, and is asked again without it. */
export async function askStatus<Reply>(
  connection: Connection,
  path: string,
  options?: ViewStatusOptions,
): Promise<Reply> {
  if (!options?.matchLag) return connection.askAgain({ path });
  try {
    return await connection.askAgain({ path: `${path}${path.includes('?') ? '&' : '?'}match_lag=true` });
  } catch (thrown) {
    if ((thrown as { code?: string }).code !== 'invalid_request') throw thrown;
    return connection.askAgain({ path });
  }
}
