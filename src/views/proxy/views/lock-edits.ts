/**
 * Refuses a config change that would let a view's empty placeholder topic accept writes. The setting `WRITE_LIMIT`
 * locks that topic. Tools are shown the source topic's settings instead, so one that writes back what it has read would
 * remove the lock. All other changes go to the broker.
 *
 * Invariant: the broker first checks the change as validate-only, so an unauthorized client learns nothing of the view.
 */
import type { StoredView } from '../../../server/catalog/views/view.js';
import type { KafkaTopics } from '../../../server/catalog/views/views.js';
import { isWriteLock, TOPIC_RESOURCE, WRITE_LIMIT, WRITE_LOCK } from '../../../connectors/kafka/client/view-topics.js';
import { ALTER_CONFIGS, REPLACE_CONFIGS } from '../../../connectors/kafka/protocol/admin-messages.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import type { ValueOf } from '../../../connectors/kafka/protocol/fields.js';
import type { ViewCall } from './bases.js';
import type { Refused } from './refusals.js';

type Edit = ValueOf<typeof ALTER_CONFIGS.request>['resources'][number];

/** Kafka's number for the operation that gives a setting a value. */
const SET = 0;

/** Returns undefined if the request removes no lock. The lock of a deleted view may be removed. */
export async function refuseUnlocking(call: ViewCall, catalog: KafkaTopics): Promise<Refused | undefined> {
  const { name, version, body } = call.request;
  const replacesAll = name === 'AlterConfigs';
  // SAFETY: the two messages differ only in `operation`, which `unlocks` can do without.
  const messages = (replacesAll ? REPLACE_CONFIGS : ALTER_CONFIGS) as typeof ALTER_CONFIGS;
  const request = messages.request.read(body, version);
  const isRefused = (edit: Edit): boolean => {
    const view = edit.type === TOPIC_RESOURCE ? catalog.viewNamed(edit.name) : undefined;
    return view !== undefined && view.state !== 'deleted' && unlocks(edit, replacesAll);
  };
  const refused = request.resources.filter(isRefused);
  if (refused.length === 0) return undefined;
  const kept = request.resources.filter((edit) => !isRefused(edit));
  const trial = await call.forward(messages.request.write({ resources: refused, isTrial: true }, version));
  const failed = messages.reply.read(Buffer.from(trial), version).results.map((result) => {
    if (result.error !== KAFKA_ERRORS.none) return result;
    const view = catalog.viewNamed(result.name)!;
    call.warn(view, `an edit of settings was refused, because it would unlock the view ${view.name}`);
    return { ...result, error: KAFKA_ERRORS.policyViolation, errorMessage: refusalText(view) };
  });
  return {
    rest: kept.length === 0 ? undefined : messages.request.write({ ...request, resources: kept }, version),
    complete(sent) {
      const reply = sent && messages.reply.read(sent, version);
      return messages.reply.write({ ...reply, results: [...(reply?.results ?? []), ...failed] }, version);
    },
  };
}

function unlocks({ settings }: Edit, replacesAll: boolean): boolean {
  const limits = settings.filter(({ name }) => name === WRITE_LIMIT);
  if (limits.length === 0) return replacesAll;
  return limits.some(({ operation = SET, value }) => operation !== SET || !isWriteLock(value));
}

function refusalText({ topic, private: isPrivate }: StoredView): string {
  return (
    `This topic is a view, and must keep ${WRITE_LIMIT}=${WRITE_LOCK}, which refuses writes. ` +
    `It shows the settings of its base${isPrivate ? '' : ` ${topic}`}, so change them there.`
  );
}
