/**
 * A view: a name that Kafka clients read like a topic, and that stands for a topic and a filter
 * (docs/contract/views.md). Constructing this object doesn't call the service.
 */
import type { ViewCheck, ViewObject, ViewStatus } from '../wire/views.js';
import { change, type ChangeOptions, definitionBody, type FilterDefinition, type Warned } from './change.js';
import type { Connection } from './connection.js';

/** A filter of the view's own, or a revision of a saved filter. */
export type ViewFilter = FilterDefinition | { readonly filter_id: number; readonly revision: number };

export interface CreateViewOptions extends ChangeOptions {
  /** Its consumers then need Read on the view's topic, and no right on its base. A change of filter keeps this. */
  readonly private?: boolean | undefined;
}

export type ChangeViewOptions = ChangeOptions;

export interface DeleteViewOptions extends ChangeOptions {
  /** Also deletes the view's empty topic, and with it the offsets of the groups that read the view. */
  readonly deleteTopic?: boolean;
  /** Makes that topic an ordinary one instead, even if groups have offsets there. They are moved to 0. */
  readonly giveBack?: boolean;
}

export class View {
  private readonly connection: Connection;
  private readonly path: string;

  constructor(connection: Connection, name: string) {
    this.connection = connection;
    this.path = `/v1/views/${encodeURIComponent(name)}`;
  }

  /**
   * Throws what {@link create} would throw about this name and `topic`, and changes nothing. It warns `topic_exists` if
   * the view would take over a topic that accepts writes, and `base_differs` if a lost view of this name had another base.
   * For a private view it has the warnings about ACLs too.
   */
  check(topic: string, options?: Pick<CreateViewOptions, 'private'>): Promise<ViewCheck> {
    const body = { topic, ...privacyOf(options) };
    return this.connection.askAgain({ method: 'POST', path: `${this.path}/check`, body });
  }

  /** Creates the view of `topic`, and its empty topic on the broker. The same definition again changes nothing. */
  create(topic: string, filter: ViewFilter, options?: CreateViewOptions): Promise<Warned<ViewObject>> {
    const body = { topic, ...privacyOf(options), ...bodyOf(filter) };
    return change(this.connection, { method: 'PUT', path: this.path, body }, options);
  }

  /** Replaces the filter. The new one applies from each consumer's position on. */
  change(filter: ViewFilter, options?: ChangeViewOptions): Promise<Warned<ViewObject>> {
    const path = `${this.path}?replace=true`;
    return change(this.connection, { method: 'PUT', path, body: bodyOf(filter) }, options);
  }

  /** Returns the view with its filter, problems, faults and groups. */
  status(): Promise<ViewStatus> {
    return this.connection.askAgain({ path: this.path });
  }

  /** Consumers then get nothing, and keep their positions. */
  pause(options?: ChangeOptions): Promise<ViewObject> {
    return change(this.connection, { method: 'PATCH', path: this.path, body: { paused: true } }, options);
  }

  resume(options?: ChangeOptions): Promise<ViewObject> {
    return change(this.connection, { method: 'PATCH', path: this.path, body: { paused: false } }, options);
  }

  /** Drops one record for all readers. Throws `conflict` unless the view is stuck at it. */
  async skip(partitionId: number, offset: number): Promise<void> {
    const body = { partition_id: partitionId, offset };
    await this.connection.askAgain({ method: 'POST', path: `${this.path}/skip`, body });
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

function bodyOf(filter: ViewFilter): object {
  return 'filter' in filter ? definitionBody(filter) : filter;
}
