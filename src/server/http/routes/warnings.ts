/**
 * Adds the warnings of `validate` to the replies of the other routes that take a filter
 * (docs/contract/scan-protocol.md §2 "Warnings").
 *
 * Invariant: warnings never fail a request, which may already have changed the catalog.
 */
import { Refusal } from '../../../core/error-codes.js';
import type { ValidateReply, ValidateRequest } from '../../../api/filter-request.js';
import { withoutGuesses } from '../../../api/findings.js';
import type { DiffReply, DiffRequest, RangeRequest } from '../../../api/preview.js';
import { notChecked } from '../../../api/not-checked.js';
import type { Warning } from '../../../api/warnings.js';
import { grantOnRegistry } from '../../../core/access/registry-access.js';
import type { RegistryChoice } from '../../run/registries.js';
import { mayReadTopic } from '../../../core/access/scan-access.js';
import { baseForWarnings, type ViewCall } from './named-view.js';

type Filter = ValidateRequest & RegistryChoice;

/** Where the filter will read, as far as the request tells. */
interface Source {
  readonly stream?: string;
  readonly topic?: string;
  readonly group?: string;
}

/**
 * Validates a filter. Warnings name the fields of the topic's schema, so the schema is used only if the caller may read
 * the topic.
 */
export async function runValidation(call: ViewCall, filter: Filter, source: Source): Promise<ValidateReply> {
  const { runner, trace } = call;
  const { stream = '', topic, group } = source;
  const request = { ...filter, ...(stream !== '' && { stream }) };
  if (topic === undefined) return runner().validate(request, trace, trace.disconnected);
  const { caller } = trace;
  const registry = runner().registries.choose(request, trace.rights);
  const grant = caller && grantOnRegistry(caller.grant, registry);
  const mayRead =
    caller === undefined ||
    (grant !== undefined &&
      mayReadTopic({ ...caller, grant }, { stream, topic, group }, runner().logs) &&
      (await trace.rights!.ownSchemas(registry))?.owns([`${topic}-value`]) !== false);
  const base = await baseForWarnings(call, { stream, topic });
  return runner().validate({ ...request, topic }, trace, trace.disconnected, mayRead, base);
}

/** Returns undefined if there are no warnings. */
async function warningsOf(call: ViewCall, filter: Filter, source: Source = {}): Promise<Warning[] | undefined> {
  try {
    const warnings = withoutGuesses((await runValidation(call, filter, source)).warnings);
    return warnings.length === 0 ? undefined : warnings;
  } catch (thrown) {
    if (!(thrown instanceof Refusal)) throw thrown;
    return [notChecked('for mistakes', thrown.problem.detail)];
  }
}

/** Drops a request's segments, but keeps the name of their store, which decides the schema registry. */
export function withoutSegments<Request extends RangeRequest>({
  segments,
  ...rest
}: Request): Omit<Request, 'segments'> {
  const store = segments?.find((one) => one.store !== undefined)?.store;
  return store === undefined ? rest : { ...rest, store };
}

/** Awaits the reply and adds the warnings. `filter` stays in memory until then, so it must not hold large segments. */
export async function withWarnings<Reply extends object>(
  call: ViewCall,
  replying: Reply | Promise<Reply>,
  filter: Filter,
  source?: Source,
): Promise<Reply> {
  const reply = await replying;
  return withMoreWarnings(reply, await warningsOf(call, filter, source));
}

/** Leaves out the warnings that the reply already has, as the check of a change repeats some of `validate`. */
export function withMoreWarnings<Reply extends object>(reply: Reply, warnings: readonly Warning[] = []): Reply {
  const own = (reply as { warnings?: Warning[] }).warnings ?? [];
  const more = warnings.filter(
    ({ pointer, position, hint }) =>
      !own.some((one) => one.hint === hint && one.pointer === pointer && one.position === position),
  );
  return more.length === 0 ? reply : { ...reply, warnings: [...own, ...more] };
}

export async function withWarningsOfBoth(
  call: ViewCall,
  replying: Promise<DiffReply>,
  request: Omit<DiffRequest, 'segments'>,
): Promise<DiffReply> {
  const reply = await replying;
  const { schemas = [], source, a: _a, b: _b, ...range } = request;
  const a = await warningsOf(call, { ...range, ...request.a, schemas }, source);
  const b = await warningsOf(call, { ...range, ...request.b, schemas }, source);
  return (a ?? b) ? { ...reply, warnings: { ...(a && { a }), ...(b && { b }) } } : reply;
}
