/**
 * Decides which registry schemas a caller may use if its key or token covers only some topics or views of the Kafka
 * listener's cluster (docs/operating/access-control.md "Schemas"). Winnow reads the registry with its own login, so
 * without this limit a key for one view would learn the fields of every topic. A view's *base* is its source topic.
 *
 * | The schema's subjects             | A caller that reads topics | One that reads a private view, but not its base |
 * |-----------------------------------|----------------------------|-------------------------------------------------|
 * | name one of its topics or views   | may use it                 | may use it                                      |
 * | name only other topics            | may not                    | may not                                         |
 * | name no topic, or there are none  | may use it                 | may not, so it can't tell which ids exist       |
 *
 * If `kafka.private_bases` is empty, a caller whose grants name no view isn't limited. Existing programs with such keys
 * list the schema ids that their topics use, whatever subjects those schemas have.
 */
import type { KafkaTopics } from '../../catalog/views/views.js';
import type { ListenerSettings } from '../../../config/listener-settings.js';
import { type Grant, partsOf } from '../../../core/access/grant.js';
import { type GrantPattern, isGranted, matchesAll, matchesParts } from '../../../core/access/grant-pattern.js';
import { grantOnRegistry, type RegistryUsers } from '../../../core/access/registry-access.js';
import { domainDigest } from '../../../core/digest.js';
import { asRefusal, Refusal } from '../../../core/error-codes.js';
import { onceForEach } from '../../../core/once-for-each.js';
import type { OwnSchemas } from '../../run/fetched-schemas.js';
import type { SchemaList } from '../../../api/schema-list.js';

export interface ListenerTopics {
  readonly settings: Pick<ListenerSettings, 'stream' | 'private_bases'>;
  topics(): Promise<KafkaTopics>;
  lastTopics(): KafkaTopics | undefined;
}

/** Serializers name a subject `TOPIC-value`, `TOPIC-key` or `TOPIC-RECORD`, and a record's name has no hyphen. */
const TOPIC_IN_SUBJECT = /^(.+)-[^-]+$/;

/** Only `-key` and `-value` prove that a subject names a topic. A subject like `shared-types` may not. */
const SUBJECT_OF_TOPIC = /-(?:key|value)$/;

/** Returns a function that finds the caller's schemas in a registry. That function returns undefined for "all". */
export function ownSchemasFinder(
  fullGrant: Grant,
  kafka: ListenerTopics | undefined,
  folder: SchemaList,
): (registry: RegistryUsers) => Promise<OwnSchemas | undefined> {
  const limitOf = async (grant: Grant): Promise<OwnSchemas | undefined> =>
    kafka !== undefined && partsOf(grant).every((part) => coversOnlySomeTopics(part, kafka.settings.stream))
      ? ownSchemas(grant, kafka, folder)
      : undefined;
  return onceForEach(async (registry: RegistryUsers) => {
    const grant = grantOnRegistry(fullGrant, registry);
    if (grant !== undefined) return limitOf(grant);
    const { folderIds = folder.schemas.map(({ id }) => id), key = '' } = (await limitOf(fullGrant)) ?? {};
    return { owns: () => false, folderIds, key: `closed ${key}` };
  });
}

/**
 * True if the grants cover only some topics of the listener's cluster. A grant on a store doesn't qualify, since its
 * files can be of any topic, unless the grant comes from a role, which covers only the folders of the role's topics.
 */
function coversOnlySomeTopics({ streams, brokers, stores, permissions, roles }: Grant, stream: string): boolean {
  const isPart = ({ head, tail }: GrantPattern): boolean => matchesParts(head, stream) && !matchesAll(tail);
  return (
    (stores.length === 0 || roles !== undefined) &&
    permissions.every(({ isDenied, topics }) => isDenied || isPart(topics)) &&
    (streams.every(isPart) || (brokers.length > 0 && brokers.every(isPart)))
  );
}

async function ownSchemas(grant: Grant, kafka: ListenerTopics, folder: SchemaList): Promise<OwnSchemas | undefined> {
  const isNamed = (topic: string): boolean =>
    partsOf(grant).some((part) => namesTopic(part, kafka.settings.stream, topic));
  const views = await knownViews(kafka);
  if (kafka.settings.private_bases.length === 0 && !views?.some(({ name }) => isNamed(name))) return undefined;
  const shared = views?.filter((view) => view.private && isNamed(view.name) && !isNamed(view.topic));
  const bases = new Set(shared?.map(({ topic }) => topic));
  // If the catalog has never answered, assume that any of the caller's topics may be a private view.
  const readsOnlyThroughView = shared === undefined || shared.length > 0;
  const isOwnTopic = (topic: string | undefined): boolean =>
    topic !== undefined && (bases.has(topic) || isNamed(topic));
  const owns = (subjects: readonly string[]): boolean =>
    subjects.some((subject) => isOwnTopic(TOPIC_IN_SUBJECT.exec(subject)?.[1])) ||
    (!readsOnlyThroughView && !subjects.some((subject) => SUBJECT_OF_TOPIC.test(subject)));
  // Schemas in the local folder have no subjects, so use a schema's name as its subject.
  const inFolder = folder.schemas.filter(
    ({ name }) => !readsOnlyThroughView || isOwnTopic(name) || owns(name ? [name] : []),
  );
  const key = domainDigest('winnow.own-schemas', JSON.stringify([grant, readsOnlyThroughView, [...bases]]));
  return { owns, folderIds: inFolder.map(({ id }) => id), key };
}

function namesTopic({ streams, brokers, permissions }: Grant, stream: string, topic: string): boolean {
  return (
    (isGranted(streams, stream, topic) && (brokers.length === 0 || isGranted(brokers, stream, topic))) ||
    permissions.some(({ isDenied, topics }) => !isDenied && matchesParts(topics.tail, topic))
  );
}

/** Returns undefined if the catalog has never answered. */
async function knownViews(kafka: ListenerTopics): Promise<KafkaTopics['views'] | undefined> {
  const topics = await kafka.topics().catch(asRefusal);
  return (topics instanceof Refusal ? kafka.lastTopics() : topics)?.views;
}
