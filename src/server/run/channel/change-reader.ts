/**
 * Reads the messages of a channel that add or remove a filter, and has workers compile the new filters. That doesn't
 * depend on the channel's other filters, so many changes share a task, even if batches lie between them. The channel
 * applies the results later, in the order of the messages.
 *
 * Invariant: a change is refused only for a reason that a retry wouldn't cure. Otherwise it waits.
 */
import { sharedCopyOf } from '../../../core/copy-bytes.js';
import { type Problem, Refusal, refuse } from '../../../core/error-codes.js';
import { SMALL_BODY_BYTES_MAX } from '../../../core/limits/service-limits.js';
import { unlessThrown } from '../../../core/unless-thrown.js';
import { checkOneMember } from '../../../engine/body/batch.js';
import { type BodyTask, runBodyTask } from '../../../engine/body/body.js';
import { looksLikeOtherEncoding } from '../../../engine/body/other-encoding.js';
import type { ChannelFilter, Join, JoinResult } from '../../../engine/scan/channel/task.js';
import { checkNameBytes, FILTER_ID_BYTES_MAX, refuseWithoutCatalog } from '../../../engine/scan/plan/plan-entries.js';
import { namedSchemaIds, namedSchemaStream, planFilterText } from '../../../engine/scan/plan/plan-filter.js';
import { catalogNameOf, planResolvedFilter } from '../../../engine/scan/plan/plan-resolved.js';
import { type AddedFilter, ChannelMessageSchema } from '../../../api/channel.js';
import { checked } from '../../../api/check.js';
import { packedForThread } from '../../../api/msgpack.js';
import type { Warning } from '../../../api/warnings.js';
import { metSchemas, type OwnSchemas } from '../fetched-schemas.js';
import type { Runner } from '../runner.js';
import { checkNamedSchemas } from '../schema-rights.js';
import { OTHER_REGISTRY } from '../sparse-schemas.js';
import { type ChannelScope, untilAvailable, WORKER_LOSSES_MAX } from './channel-scope.js';
import type { NewFilter } from './filter-lists.js';

/** What a message turns out to be. `batch`: one that the channel didn't recognize by its first bytes. */
export type Change =
  | { readonly add: NewFilter; readonly warnings: readonly Warning[] }
  | { readonly remove: string }
  | { readonly problem: Problem; readonly isOfFilter: boolean }
  | 'batch';

export interface ChangeMessage {
  readonly bytes: Buffer;
  readonly isMsgpack: boolean;
  change?: Change;
}

const FIELD = '/add';

const JSON_AS_BINARY =
  'The message looks like JSON, but it is a binary message, which must be MessagePack. Send JSON as a text message: ' +
  'give your WebSocket library a string, not bytes.';
const MSGPACK_AS_TEXT =
  'The message looks like MessagePack, but it is a text message, which must be JSON. Send MessagePack as a binary message.';

export class ChangeReader {
  /** The schemas that the channel's records may refer to. Undefined if they may refer to any. */
  ownSchemas: OwnSchemas | undefined;
  readonly #runner: Runner;
  readonly #scope: ChannelScope;

  constructor(runner: Runner, scope: ChannelScope, ownSchemas: OwnSchemas | undefined) {
    this.#runner = runner;
    this.#scope = scope;
    this.ownSchemas = ownSchemas;
  }

  /** Sets the `change` of each message, and calls `onProgress` whenever some are done. */
  async read(messages: readonly ChangeMessage[], onProgress: () => void): Promise<void> {
    const joins = new Map<ChangeMessage, Join>();
    for (const message of messages) {
      let isOfFilter = false;
      try {
        const members = await this.#parse(message);
        checkOneMember(members);
        const { add, remove } = checked(ChannelMessageSchema, members);
        if (add === undefined) {
          message.change = remove === undefined ? 'batch' : { remove };
          continue;
        }
        isOfFilter = true;
        checkNameBytes(add.id, FILTER_ID_BYTES_MAX, `${FIELD}/id`);
        const sent = catalogNameOf(add, FIELD) === undefined ? planSentFilter(add) : undefined;
        if (sent !== undefined && !namesSchemas(sent)) {
          joins.set(message, { filter: sent, schemas: [] });
          continue;
        }
        joins.set(message, await this.#lookUp(add, sent, () => this.#compile(joins, onProgress)));
      } catch (thrown) {
        if (!(thrown instanceof Refusal)) throw thrown;
        message.change = { problem: thrown.problem, isOfFilter };
      }
    }
    await this.#compile(joins, onProgress);
  }

  #parse({ bytes, isMsgpack }: ChangeMessage): unknown {
    if (looksLikeOtherEncoding(bytes, isMsgpack))
      refuse('invalid_request', isMsgpack ? JSON_AS_BINARY : MSGPACK_AS_TEXT, { position: 0 });
    const task: BodyTask = { kind: 'body', bytes, isMsgpack };
    if (bytes.length <= SMALL_BODY_BYTES_MAX) return runBodyTask(task);
    const shared = { ...task, bytes: new Uint8Array(sharedCopyOf(bytes)) };
    return retryingLosses(() => this.#runner.parseBody(shared, this.#scope.shard, this.#scope.closed));
  }

  /** Asks the catalog and the registry. If one of them is down, it calls `beforeWait`, so that earlier messages go on. */
  #lookUp(add: AddedFilter, sent: ChannelFilter | undefined, beforeWait: () => Promise<void>): Promise<Join> {
    const { options, rights, registry, registryName, place } = this.#scope;
    let attempts = 0;
    return untilAvailable(this.#scope, async (limits) => {
      if ((attempts += 1) === 2) await beforeWait();
      const filter = sent ?? (await this.#resolve(add));
      if (options.registries.choose({ ...place, registry: registryName }, rights, [filter]) !== registry)
        refuse('invalid_request', OTHER_REGISTRY, { field: filter.pointer });
      const own = await checkNamedSchemas(
        { filters: [filter], schemas: [], isAllSent: true },
        rights,
        registry,
        limits,
      );
      const schemas = (await registry.fetched?.complete([], [filter], limits)) ?? [];
      // As in a scan, records may refer to the schemas that a saved filter lists.
      if (own !== undefined)
        this.ownSchemas = { ...own, folderIds: [...new Set(own.folderIds.concat(this.ownSchemas?.folderIds ?? []))] };
      return { filter, schemas };
    });
  }

  async #resolve(add: AddedFilter): Promise<ChannelFilter> {
    const { options, place, checkOwner } = this.#scope;
    const field = `${FIELD}/revision`;
    const policies = options.policies ?? refuseWithoutCatalog(field);
    const answers = await policies.resolve({ place, filters: [add] }, checkOwner).catch((thrown: unknown) => {
      throw thrown instanceof Refusal ? new Refusal({ ...thrown.problem, field }) : thrown;
    });
    return { id: add.id, ...planResolvedFilter(add, answers.get(0)!, FIELD) };
  }

  /** Compiles the filters, and empties the map. */
  async #compile(joins: Map<ChangeMessage, Join>, onProgress: () => void): Promise<void> {
    const { options, shard, closed, registry } = this.#scope;
    const { timeMaxMs } = options.bounds;
    while (joins.size > 0) {
      const waiting = [...joins];
      const answers = metSchemas(undefined, '', this.ownSchemas)?.answers;
      const { ok: results } = await retryingLosses((losses) => {
        const taken = waiting.slice(0, losses === 0 ? undefined : 1).map(([, join]) => join);
        const task = { kind: 'joins', joins: taken, timeMaxMs, registry: registry.name, answers } as const;
        return this.#runner.onTurn<JoinResult[]>(task, shard, Infinity, closed);
      }).catch((thrown: unknown) => {
        // The first filter was tried alone, so it is that filter which workers can't compile.
        if (!isLoss(thrown)) throw thrown;
        return { ok: [{ problem: { ...thrown.problem, retryable: false } }] satisfies JoinResult[] };
      });
      for (const [index, result] of results.entries()) {
        const [message, join] = waiting[index]!;
        message.change = changeOf(join, result);
        joins.delete(message);
      }
      onProgress();
    }
    onProgress();
  }
}

/** Throws if the filter is invalid, or says that it must stop at a fault. */
function planSentFilter(add: AddedFilter): ChannelFilter {
  const filter = { id: add.id, ...planFilterText(add, FIELD) };
  if (add.fault_policy === 'stop' || (filter.filterOptions === undefined && stopsByItsText(filter.text))) {
    const detail = 'No filter stops on a channel. Leave out `fault_policy`, or set it to "drop" or "pass".';
    refuse('invalid_request', detail, { field: add.fault_policy ? `${FIELD}/fault_policy` : filter.pointer });
  }
  return filter;
}

/** For a dialect that has its options inside the filter. A mistake in the text is left for the worker to find. */
function stopsByItsText(text: string): boolean {
  return text.includes('"stop"') && unlessThrown(() => JSON.parse(text).fault_policy) === 'stop';
}

function namesSchemas(filter: ChannelFilter): boolean {
  return namedSchemaIds(filter).length > 0 || namedSchemaStream(filter) !== undefined;
}

function changeOf({ filter, schemas }: Join, result: JoinResult): Change {
  if ('problem' in result) return { problem: result.problem, isOfFilter: true };
  const packed = Buffer.from(packedForThread(filter));
  return {
    add: { id: filter.id, packed, memoryBytes: result.bytes + packed.length, schemas },
    warnings: result.warnings,
  };
}

async function retryingLosses<Result>(run: (losses: number) => Promise<Result>): Promise<Result> {
  for (let losses = 0; ; losses++) {
    try {
      return await run(losses);
    } catch (thrown) {
      if (!isLoss(thrown) || losses === WORKER_LOSSES_MAX) throw thrown;
    }
  }
}

function isLoss(thrown: unknown): thrown is Refusal {
  return thrown instanceof Refusal && thrown.code === 'backend';
}
