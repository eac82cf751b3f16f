/**
 * Manages the filter of one consumer group, which applies to all its consumers (docs/contract/catalog.md §2).
 *
 * A group that has used a filter accepts a different filter only with `replace`. The group's stored offsets would
 * otherwise skip, by accident, earlier records that only the new filter matches.
 */
import { type LaserDocument, laserText } from '../engine/filter/dialect/laser/build.js';
import type { PreviewReply } from '../api/preview.js';
import type { TestReply, TestRequest } from '../api/filter-request.js';
import {
  change,
  type ChangeOptions,
  type CheckOptions,
  type CheckedDefinition,
  definitionBody,
  type FilterObject,
  type GroupObject,
  type Revision,
  type Warned,
} from './change.js';
import type { Connection } from './connection.js';
import { WinnowError } from './errors.js';
import { type ListOptions, SavedFilters, type PreviewRange, type TestRecord } from './filters.js';
import { type GroupAddress, groupPath, resolveLog } from './group-address.js';

/** A filter with its settings, or just a `laser` document: as JSON, as its text, or as the builder takes it. */
export type GroupDefinition =
  | CheckedDefinition
  | LaserDocument
  | { readonly v: number; readonly expr: object }
  | string;

function bodyOf(given: GroupDefinition): object {
  if (typeof given === 'object' && 'expr' in given && !('filter' in given))
    return definitionBody({ filter: 'node' in given.expr ? laserText(given as LaserDocument) : given });
  const isDocumentText = typeof given === 'string' && given.trimStart().startsWith('{');
  return definitionBody(isDocumentText ? { filter: given } : (given as CheckedDefinition));
}

/** A group's filter. Without a `binding`, the group has released its own filter and reads unfiltered. */
export interface BoundFilter {
  readonly binding?: GroupObject['binding'];
  readonly filter: FilterObject;
  readonly revision: Revision;
}

export interface ConfigureOptions extends ChangeOptions, CheckOptions {
  /** Makes the call fail if the group was recreated and has another identity. */
  readonly expectedIdentity?: GroupObject['identity'];
  /** Swaps any other filter for this one. The offsets stay, and the new filter applies from them on. */
  readonly replace?: boolean;
  /** Also creates the group unless it exists. If the filter is refused, no group is created. */
  readonly create?: boolean;
}

export class GroupFilter {
  private readonly connection: Connection;
  private readonly saved: SavedFilters;
  private readonly group: GroupAddress;

  constructor(connection: Connection, group: GroupAddress) {
    this.connection = connection;
    this.saved = new SavedFilters(connection);
    this.group = group;
  }

  /**
   * Saves a filter as the group's own and makes the group use it, in one step. Repeating the call changes nothing. The
   * same filter with more `schema_refs`, or with none, replaces the earlier one, and the offsets stay.
   */
  configure(definition: GroupDefinition, options: ConfigureOptions = {}): Promise<Warned<GroupObject>> {
    return this.put(bodyOf(definition), options);
  }

  /** Binds a revision of a saved filter, which other groups may run too. */
  configureWith(filterId: number, revision: number, options: ConfigureOptions = {}): Promise<Warned<GroupObject>> {
    return this.put({ filter_id: filterId, revision }, options);
  }

  /**
   * Switches to another revision that selects the same records, so that pausing that revision pauses the group. Readers
   * must rejoin. (`configureWith` would keep the current revision.)
   */
  rebind(filterId: number, revision: number, options: ChangeOptions = {}): Promise<GroupObject> {
    return this.put({ filter_id: filterId, revision, rebind: true }, options);
  }

  /** Like {@link configure}, with an operation id that the caller saved to retry after a crash. */
  configureAs(operationId: string, definition: GroupDefinition): Promise<Warned<GroupObject>> {
    return this.configure(definition, { operationId });
  }

  /** Returns the group's filter. Throws `not_found` if it has none. */
  async get(): Promise<BoundFilter> {
    return this.connection.sendWithRetries({ path: await this.path() });
  }

  /** Returns one page, newest first. `page` counts from 0, and takes a request for each earlier page. */
  async revisions(
    options: ListOptions & { readonly page?: number; readonly pageSize?: number } = {},
  ): Promise<readonly Revision[]> {
    const { page = 0, pageSize, ...others } = options;
    if (!Number.isSafeInteger(page) || page < 0)
      throw new WinnowError('invalid_request', `page must be an integer from 0 on, not ${page}.`);
    const list = pageSize === undefined ? others : { page_size: pageSize, ...others };
    const { id } = (await this.get()).filter;
    let revisions = await this.saved.revisions(id, list);
    for (let left = page; left > 0 && revisions.length > 0; left--)
      revisions = await this.saved.revisions(id, { ...list, before_id: revisions.at(-1)!.revision });
    return revisions;
  }

  /** Adds a draft revision to the group's filter. The group keeps its current revision. */
  async revise(
    expectedRevision: number | Revision,
    definition: GroupDefinition,
    options?: ChangeOptions,
  ): Promise<Warned<Revision>> {
    const expected_revision = typeof expectedRevision === 'object' ? expectedRevision.revision : expectedRevision;
    const body = { expected_revision, ...bodyOf(definition) };
    return change(this.connection, { method: 'POST', path: await this.path('/revise'), body }, options);
  }

  /** Pauses or resumes a revision. While it is paused, the group's reads are refused, never unfiltered. */
  async setRevisionEnabled(revision: number, enabled: boolean, options?: ChangeOptions): Promise<Revision> {
    return this.saved.setRevisionEnabled((await this.get()).filter.id, revision, enabled, options);
  }

  /** The group reads unfiltered from now on; the filter stays saved. */
  async release(options?: ChangeOptions): Promise<GroupObject> {
    return change(this.connection, { method: 'DELETE', path: await this.path('?release=true') }, options);
  }

  /** Releases the group and deletes its own filter with all revisions. */
  async delete(options?: ChangeOptions): Promise<GroupObject> {
    return change(this.connection, { method: 'DELETE', path: await this.path() }, options);
  }

  /** Runs the group's filter on one record or payload, even while the filter is paused. */
  async test(given: TestRecord | string | Uint8Array, limits?: TestRequest['limits']): Promise<TestReply> {
    const record =
      typeof given === 'string' ? { payload_text: given } : given instanceof Uint8Array ? { payload: given } : given;
    return this.connection.sendWithRetries({
      method: 'POST',
      path: await this.path('/test'),
      body: { record, limits },
    });
  }

  /** Shows what the group's filter does with a range or sample of records, and how many each condition rejects. */
  preview(partitionId: number, options?: PartitionPreview): Promise<PreviewReply>;
  preview(range?: GroupPreview): Promise<PreviewReply>;
  async preview(range: GroupPreview | number = {}, options: PartitionPreview = {}): Promise<PreviewReply> {
    if (typeof range === 'number') {
      const { maxRecords: max_records, maxExamined: max_examined, fromOffset: from_offset, ...others } = options;
      const log = await this.connection.withRetries(() => resolveLog(this.connection, this.group), undefined);
      return this.preview({
        ...log,
        partition_id: range,
        max_records,
        max_examined,
        from_offset,
        ...others,
      } as GroupPreview);
    }
    return this.connection.sendWithRetries({ method: 'POST', path: await this.path('/preview'), body: range });
  }

  private async path(more = ''): Promise<string> {
    return `${await groupPath(this.connection, this.group)}/filter${more}`;
  }

  private async put(
    use: object,
    { expectedIdentity, replace, create, overrule, strict, ...options }: ConfigureOptions,
  ): Promise<GroupObject> {
    const source_generation = create ? this.group.generation : undefined;
    const body = { ...use, expected_identity: expectedIdentity, source_generation, overrule, strict_check: strict };
    const query = [...(replace ? ['replace=true'] : []), ...(create ? ['create=true'] : [])].join('&');
    return change(this.connection, { method: 'PUT', path: await this.path(query && `?${query}`), body }, options);
  }
}

/** The options of a preview, by their names in LaserData's SDK. */
export interface PartitionPreview extends Pick<GroupPreview, 'explain'> {
  readonly maxRecords?: number;
  readonly maxExamined?: number;
  readonly fromOffset?: number | bigint;
}

/** The records to preview. Without `segments`, `store` and `broker`, they come from where the group reads. */
export type GroupPreview = Omit<PreviewRange, 'source'>;
