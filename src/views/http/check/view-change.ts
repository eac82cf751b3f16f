/**
 * Compares a view's new definition with the last one under its name, even a deleted one, to find *gains*: data that
 * readers would newly see (docs/contract/views.md "Showing more"). Both the check route and `PUT` call this. It reads
 * no record, so it needs no grant and no broker.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Definition, Delivery, LastDelivery } from '../../../server/catalog/catalog.js';
import { listsIn } from '../../../server/catalog/views/hiding.js';
import type { ViewName } from '../../../server/catalog/views/view.js';
import { mayDo } from '../../../core/access/caller.js';
import { hasCelVersion1, withKeptCelVersion } from '../../../core/options/cel-version.js';
import { hidesFields } from '../../../core/options/filter-options.js';
import { secretMarkIn } from '../../../core/options/secret-mark.js';
import { type Gain, plainGain } from '../../../api/view-gain.js';
import { viewKey } from '../../../core/view-key.js';
import type { Finding } from '../../../api/filter-request.js';
import type { RouteCall } from '../../../server/http/route.js';
import type { WantedFilter } from '../routes/view-filter.js';
import { twinNotes } from './twin-views.js';
import { runCompare } from '../../tasks/run-tasks.js';

/** A view as a request wants it, without its filter. */
export interface PlannedView extends ViewName, Omit<Delivery, 'definition'> {}

export interface ViewRequest {
  readonly view: PlannedView;
  /** The filter as it was sent, which shows what the request leaves out. */
  readonly given: WantedFilter;
  /** `given`, with the default filter text added if the request left it out. */
  readonly wanted: WantedFilter;
  readonly widen: boolean;
  /** False for a creation, which leaves a view that exists as it is. */
  readonly isReplacing: boolean;
}

export interface ViewChange extends ViewRequest {
  readonly definition: Definition;
  readonly last: LastDelivery;
  /** Empty if the view shows no more than before, or if it neither is nor was private or hiding fields. */
  readonly gains: readonly Gain[];
  /** True if the view exists with this definition. */
  readonly isUnchanged: boolean;
  /** True if `views.strict` applies to this change. */
  readonly isStrict: boolean;
  /** True if the caller may see the earlier definition. */
  readonly mayRead: boolean;
  /** About another private view with the same base and filter. */
  readonly twinNotes: readonly Finding[];
}

export async function compareChange(call: RouteCall, request: ViewRequest, sent: Definition): Promise<ViewChange> {
  const { stream, name } = request.view;
  const { caller } = call.trace;
  const last = await call.catalog().lastDelivery(stream, name);
  const isSaved = request.wanted.filter_id !== undefined;
  const definition = isSaved ? sent : withKeptCelVersion(sent, last.delivery?.definition);
  const next = { ...request.view, definition };
  const isUnchanged = deliversSame(last, next);
  const needsComparison = (isGuarded(next) || wasGuarded(last)) && !isUnchanged;
  return {
    ...request,
    ...(!isSaved && hasCelVersion1(definition) && { wanted: { ...request.wanted, cel_version: 1 } }),
    definition,
    ...(needsComparison && last.state !== 'unused' ? await compared(call, last, next) : { last, gains: [] }),
    isUnchanged,
    isStrict: needsComparison && call.config.views.strict,
    mayRead: caller === undefined || mayDo(caller, 'filter:read', viewKey(stream, name)),
    twinNotes: await twinNotes(call, next),
  };
}

/**
 * Finds the gains. A non-private view's filter can change without this check, since all its readers may read the source
 * topic. So a view that becomes private again is also compared with its last private definition.
 */
async function compared(
  call: RouteCall,
  last: LastDelivery,
  next: Delivery,
): Promise<Pick<ViewChange, 'last' | 'gains'>> {
  const delivery = next.private ? last.privateDelivery : undefined;
  const gains = delivery === undefined ? [] : await gainsOf(call, delivery, next);
  if (gains.length > 0) return { last: { ...last, delivery }, gains };
  return { last, gains: await gainsOf(call, last.delivery, next) };
}

function isGuarded(delivery: Delivery): boolean {
  return delivery.private || hidesFields(listsIn(delivery.definition.beside));
}

function wasGuarded({ state, delivery }: LastDelivery): boolean {
  return state !== 'unused' && (delivery === undefined || isGuarded(delivery));
}

/**
 * True if an existing view's definition is unchanged. The hash secret is ignored, since saving again is how it rotates.
 */
function deliversSame({ state, delivery }: LastDelivery, next: Delivery): boolean {
  return (
    state === 'living' && delivery !== undefined && isDeepStrictEqual(comparedParts(delivery), comparedParts(next))
  );
}

/** The parts that are compared. `validate` is left out, because it never changes which records are selected. */
function comparedParts({ topic, private: isPrivate, definition }: Delivery): unknown[] {
  const { dialect, digest, options, beside, cel_version } = definition;
  const parts = JSON.parse(options) as unknown[];
  const withoutSecret = secretMarkIn(options) === undefined ? parts : parts.slice(0, -1);
  return [topic, isPrivate, dialect, digest, beside['codec'], cel_version, withoutSecret];
}

async function gainsOf(call: RouteCall, before: Delivery | undefined, after: Delivery): Promise<Gain[]> {
  const { runner, trace } = call;
  const ofBase =
    before === undefined || before.topic === after.topic
      ? []
      : [plainGain('records', `Readers get the records of another base, ${after.topic}.`)];
  return [...ofBase, ...(await runCompare(runner(), before?.definition, after.definition, trace, trace.disconnected))];
}
