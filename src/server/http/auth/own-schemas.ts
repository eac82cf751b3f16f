/**
 * Decides which schemas a caller may use if its key or token covers only some topics or views
 * (docs/operating/access-control.md "Schemas"). Winnow reads the registry with its own login, so without this limit a
 * key for one topic would learn the fields of every topic.
 *
 * | The schema's subjects             | A caller that reads topics | One that reads a private view, but not its base |
 * |-----------------------------------|----------------------------|-------------------------------------------------|
 * | name one of its topics or views   | may use it                 | may use it                                      |
 * | name only other topics            | may not                    | may not                                         |
 * | name no topic, or there are none  | may use it                 | may not, so it can't tell which ids exist       |
 *
 * A subject names no stream. So topics are compared by name alone, and a denial holds for that name in every stream.
 */
import type { KafkaTopics } from '../../catalog/views/views.js';
import { type Grant, partsOf } from '../../../core/access/grant.js';
import { type GrantPattern, matchesAll, matchesParts } from '../../../core/access/grant-pattern.js';
import { type Action, deniedTopics } from '../../../core/access/permission.js';
import { grantOnRegistry, type RegistryUser, type RegistryUsers } from '../../../core/access/registry-access.js';
import { domainDigest } from '../../../core/digest.js';
import { asRefusal, Refusal } from '../../../core/error-codes.js';
import { onceForEach } from '../../../core/once-for-each.js';
import type { OwnSchemas } from '../../run/fetched-schemas.js';
import type { SchemaList } from '../../../api/schema-list.js';

export interface ProxyTopics {
  topics(): Promise<KafkaTopics>;
  lastTopics(): KafkaTopics | undefined;
}

/**
 * Serializers name a subject `TOPIC-value`, `TOPIC-key` or `TOPIC-RECORD`, and a record's name has no hyphen. So any
 * subject with a hyphen may name a topic, even `shared-types`.
 */
const TOPIC_IN_SUBJECT = /^(.+)-[^-]+$/;

/** A file's name is a subject only with such an ending as `-shop.Order`. A name like `orders-hr` is a topic. */
const SUBJECT_ENDING = /-(?:key|value|(?:\w+\.)*[A-Z]\w*)$/;

/** Other actions count only for topics that they name. For example, every key for `apply` has `filter:read` on all. */
const SCHEMA_ACTIONS: readonly Action[] = ['source:read', 'filter:write', 'filter:admin'];

/** Only a pattern for all topics matches this name. */
const ALL_TOPICS = '';

/** Returns a function that finds the caller's schemas in a registry. That function returns undefined for "all". */
export function ownSchemasFinder(
  fullGrant: Grant,
  kafka: ProxyTopics | undefined,
  folder: SchemaList,
): (registry: RegistryUsers) => Promise<OwnSchemas | undefined> {
  return onceForEach(async (registry: RegistryUsers) => {
    const grant = grantOnRegistry(fullGrant, registry);
    if (grant !== undefined) return ownSchemas(grant, registry.users, kafka, folder);
    const own = await ownSchemas(fullGrant, [], kafka, folder);
    const { folderIds = folder.schemas.map(({ id }) => id), key = '' } = own ?? {};
    return { owns: () => false, folder, folderIds, key: `closed ${key}` };
  });
}

async function ownSchemas(
  grant: Grant,
  users: readonly RegistryUser[],
  kafka: ProxyTopics | undefined,
  folder: SchemaList,
): Promise<OwnSchemas | undefined> {
  const denied = deniedTopics(grant.permissions);
  const isNamedBy = (counts: (pattern: GrantPattern) => boolean, topic: string): boolean =>
    !denied.some(({ tail }) => matchesParts(tail, topic)) &&
    partsOf(grant).some((part) => namesTopic(part, topic, counts));
  // `shop/*` matches any name. If the registry serves a Kafka cluster, that must not open the cluster's subjects.
  const isOfRegistry = ({ head, tail }: GrantPattern): boolean =>
    !matchesAll(tail) ||
    users.every(({ hasStreams }) => hasStreams) ||
    users.some(({ name }) => matchesParts(head, name));
  if (denied.length === 0 && isNamedBy(isOfRegistry, ALL_TOPICS)) return undefined;
  const shared = (kafka === undefined ? [] : await knownViews(kafka))?.filter((view) => {
    const isOfStream = ({ head }: GrantPattern): boolean => matchesParts(head, view.stream);
    return view.private && isNamedBy(isOfStream, view.name) && !isNamedBy(isOfStream, view.topic);
  });
  const bases = new Set(shared?.map(({ topic }) => topic));
  // If the catalog has never answered, assume that any of the caller's topics may be a private view.
  const readsOnlyThroughView = shared === undefined || shared.length > 0;
  const isOwnTopic = (topic: string | undefined): boolean =>
    topic !== undefined && (bases.has(topic) || isNamedBy(isOfRegistry, topic));
  const isOwnSubject = (subject: string): boolean => isOwnTopic(TOPIC_IN_SUBJECT.exec(subject)?.[1]);
  const owns = (subjects: readonly string[]): boolean =>
    subjects.some(isOwnSubject) || (!readsOnlyThroughView && !subjects.some((one) => TOPIC_IN_SUBJECT.test(one)));
  // Schemas in the local folder have no subjects. A file's name may give a topic or a subject.
  const inFolder = folder.schemas.filter(({ name }) =>
    name === undefined ? owns([]) : isOwnTopic(name) || (SUBJECT_ENDING.test(name) && isOwnSubject(name)),
  );
  const key = domainDigest('winnow.own-schemas', JSON.stringify([grant, readsOnlyThroughView, [...bases]]));
  return { owns, folder, folderIds: inFolder.map(({ id }) => id), key };
}

/** A part with `broker:` grants and no store can read only the topics that those grants cover too. */
function namesTopic(part: Grant, topic: string, counts: (pattern: GrantPattern) => boolean): boolean {
  const { streams, brokers, stores, permissions } = part;
  const isNamed = (pattern: GrantPattern): boolean => matchesParts(pattern.tail, topic) && counts(pattern);
  return (
    (streams.some(isNamed) && (brokers.length === 0 || stores.length > 0 || brokers.some(isNamed))) ||
    permissions.some(
      ({ action, isDenied, topics }) =>
        !isDenied && isNamed(topics) && (SCHEMA_ACTIONS.includes(action) || !matchesAll(topics.tail)),
    )
  );
}

/** Returns undefined if the catalog has never answered. */
async function knownViews(kafka: ProxyTopics): Promise<KafkaTopics['views'] | undefined> {
  const topics = await kafka.topics().catch(asRefusal);
  return (topics instanceof Refusal ? kafka.lastTopics() : topics)?.views;
}
