/** A target is the view or group that gets a filter. Finds its source topic, and reads and sets its filter. */
import {
  type ConsumerGroup,
  type Revision,
  type TopicOptions,
  type ViewFilter,
  type ViewObject,
  type Warned,
  type Winnow,
  WinnowError,
} from '../../client/client.js';
import { hrefOf } from '../parts/address.js';
import { type TopicLocation, parseTopicLocation } from '../parts/place.js';
import type { Session } from '../parts/session.js';
import type { Consent, FindingsTarget } from './findings.js';

type GroupName = Readonly<Record<'stream' | 'topic' | 'group', string>>;

export type DeliveryTarget =
  | { readonly kind: 'view'; readonly name: string }
  | ({ readonly kind: 'group' } & GroupName);

interface TargetState {
  readonly stream: string;
  readonly topic: string;
  readonly changedAt: number;
  /** Undefined if the target has no filter. */
  readonly revision: Revision | undefined;
  /** The filter's name, if it is a saved one. */
  readonly savedAs: string | undefined;
  readonly state?: ViewObject['state'];
  readonly isPrivate: boolean;
  readonly tenant?: ViewObject['tenant'];
}

export function targetHref({ kind, ...names }: DeliveryTarget): string {
  return hrefOf(kind, names);
}

export function targetText(target: DeliveryTarget): string {
  return `${target.kind} ${target.kind === 'view' ? target.name : target.group}`;
}

export function tenantText({ name }: NonNullable<ViewObject['tenant']>): string {
  return `This view belongs to the tenant ${name}. If the view is in a file, the next \`winnow apply\` undoes other changes.`;
}

/** Names the target for a check request. For a view that doesn't exist yet, pass its source topic as `base`. */
export function checkTargetOf(target: DeliveryTarget, base?: string, isPrivate = false): FindingsTarget {
  if (target.kind === 'view') return { view: target.name, topic: base, ...(isPrivate && { private: true }) };
  const { stream, topic, group } = target;
  return { stream, topic, group };
}

export function groupOf(winnow: Winnow, { stream, topic, group }: GroupName, options?: TopicOptions): ConsumerGroup {
  return winnow.stream(stream).topic(topic, options).consumerGroup(group);
}

/** Returns the topic that the target reads, or undefined if the service doesn't know or may not tell where it is. */
export async function findSourceTopic(
  { winnow, me }: Session,
  target: DeliveryTarget,
  present: TargetState,
): Promise<TopicLocation | undefined> {
  const { stream, topic } = present;
  const only = target.kind === 'group' ? winnow.groups({ stream, topic, group: target.group }) : undefined;
  const [status] = only ? await Array.fromAsync(only).catch(() => []) : [];
  const proxyPlace = stream === me.info.kafka?.stream ? { broker: stream } : {};
  return parseTopicLocation({ stream, topic, ...(status?.place ?? proxyPlace) });
}

/** Returns undefined if there is no such view or group. Throws if it has a filter that can't be read. */
export async function readTargetState(winnow: Winnow, target: DeliveryTarget): Promise<TargetState | undefined> {
  if (target.kind === 'view') {
    const view = await winnow.view(target.name).status().catch(ignoreNotFound);
    if (view === undefined) return undefined;
    const { stream, topic, state, revision, saved_filter: savedAs, changed_at: changedAt } = view;
    if (!revision && state !== 'deleted') throw new Error("To see this view's filter, you need filter:read.");
    return {
      stream,
      topic,
      revision,
      savedAs,
      changedAt,
      state,
      tenant: view.tenant,
      isPrivate: view.private === true,
    };
  }
  const group = groupOf(winnow, target);
  const info = await group.info().catch(ignoreNotFound);
  const bound = info?.binding && (await group.filter().get());
  const savedAs = bound?.filter.owner === undefined ? bound?.filter.name : undefined;
  return info && { ...target, revision: bound?.revision, savedAs, changedAt: info.changed_at, isPrivate: false };
}

/** Fails if the target has changed since `changedAt`; 0 creates a group. */
export function setFilter(
  winnow: Winnow,
  target: DeliveryTarget,
  to: ViewFilter,
  changedAt: number,
  { overrule, widen }: Consent,
): Promise<Warned<object>> {
  if (target.kind === 'view') return winnow.view(target.name).change(to, { ifChangedAt: changedAt, overrule, widen });
  const options = { ifChangedAt: changedAt, overrule, create: changedAt === 0, replace: changedAt !== 0 };
  const filter = groupOf(winnow, target).filter();
  return 'filter' in to ? filter.configure(to, options) : filter.configureWith(to.filter_id, to.revision, options);
}

export function ignoreNotFound(thrown: unknown): undefined {
  if (thrown instanceof WinnowError && thrown.code === 'not_found') return undefined;
  throw thrown;
}
