/**
 * Finds out which of Winnow's features work on a cluster, for `winnow kafka check`. A managed service may offer other
 * versions than its Kafka's number suggests, and has an authorizer of its own, so only its answers tell.
 *
 * Invariant: no request changes anything or fetches a record. Changes are sent as *trials*, with validate-only set.
 */
import type { BrokerSettings } from '../../config/broker-url.js';
import { asRefusal, Refusal } from '../../core/error-codes.js';
import type { Cluster } from '../../connectors/kafka/client/cluster.js';
import {
  APIS_NEEDED,
  type BrokerRequest,
  FETCH_BY_NAME,
  METADATA_WITH_IDS,
} from '../../connectors/kafka/client/requests.js';
import { topicList, type TopicOutline, VERSIONS, type Versions } from '../../connectors/kafka/client/requests.js';
import { isWriteLock, WRITE_LIMIT, WRITE_LOCK, writeLimitsOf } from '../../connectors/kafka/client/view-topics.js';
import type { Api } from '../../connectors/kafka/protocol/apis.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import { NO_UUID } from '../../connectors/kafka/protocol/fields.js';
import { isAuthorized } from '../../connectors/kafka/protocol/operations.js';
import type { TopicOperation } from '../../connectors/kafka/rights-kind.js';
import { declined } from './empty-topic.js';
import { CREATE, GROW, TopicAdmin } from './topic-admin.js';

export interface Verdict {
  /** `unknown` if the cluster or the login didn't let the check find out. */
  readonly works: 'yes' | 'no' | 'unknown';
  /** Why not, or what a `yes` leaves open. */
  readonly detail?: string;
}

export interface Feature extends Verdict {
  readonly name: 'searches' | 'topic settings' | 'views' | 'fetching once' | 'private views';
}

export interface ClusterFeatures {
  readonly features: readonly Feature[];
  /** Present if the broker reports a right that it then refuses. The proxy believes those reports. */
  readonly warning?: string;
}

/** A topic that the tests are made on. */
interface Sample extends TopicOutline {
  readonly name: string;
}

const YES: Verdict = { works: 'yes' };
const NO_SAMPLE = unknown("Winnow's principal sees no topic to test with. Let it describe a view's base.");

/** No topic gets this name, because the request is a trial. */
const TRIAL_TOPIC = 'winnow-check';

/** No log is that long, so the broker answers with an error in place of records. */
const BEYOND_ANY_END = 2n ** 62n;

/** How many topics are considered for the tests. Some may be deleted, hidden, or the empty placeholders of views. */
const CANDIDATES_MAX = 20;

/** `bases` are the topics to test with, if the login sees one of them. Throws a `BrokerFault` if the cluster fails. */
export async function probeFeatures(
  cluster: Cluster,
  broker: BrokerSettings,
  bases: readonly string[],
): Promise<ClusterFeatures> {
  const admin = new TopicAdmin(cluster, broker, new AbortController().signal);
  const versions = await cluster.send(undefined, VERSIONS);
  const sample = (await pickTestTopic(cluster, bases)) ?? (await pickTestTopic(cluster, await listedNames(cluster)));
  const onSample = async (apis: readonly Api[], test: (topic: Sample) => Promise<Verdict>): Promise<Verdict> =>
    checkApiVersions(versions, apis) ?? (sample === undefined ? NO_SAMPLE : test(sample).catch(untested));

  const settings = await onSample([], (topic) => settingsVerdict(admin, topic));
  const viewApis = [METADATA_WITH_IDS.api, CREATE.api, GROW.api, writeLimitsOf([]).api];
  const views = await onSample(viewApis, (topic) => viewsVerdict(admin, topic));
  const whyOld = await admin.whyNoFetching().catch(asRefusal);
  const byId = whyOld instanceof Refusal ? untested(whyOld) : whyOld === undefined ? YES : no(whyOld);
  const rights: RightsVerdict = await onSample([METADATA_WITH_IDS.api], (topic) =>
    rightsVerdict(cluster, admin, topic),
  );
  const guarded = await onSample([], () => authorizerVerdict(admin));

  const hasViews = views.works === 'no' ? no('It needs views.') : YES;
  const features: Feature[] = [
    { name: 'searches', ...(checkApiVersions(versions, APIS_NEEDED) ?? YES) },
    { name: 'topic settings', ...settings },
    { name: 'views', ...views },
    { name: 'fetching once', ...worstOf(hasViews, byId, rights.works === 'yes' ? YES : rights) },
    { name: 'private views', ...worstOf(hasViews, byId, guarded, rights) },
  ];
  if (!rights.isTooGenerous) return { features };
  const warning =
    `${rights.detail} The listener trusts such reports, so a view may serve a reader who has no access to it. ` +
    'Use no private views on this cluster, and set kafka.fetch_once = false.';
  return { features, warning };
}

async function listedNames(cluster: Cluster): Promise<string[]> {
  const names = (await cluster.send(undefined, topicList())).map(({ name }) => name);
  return names.filter((name) => !name.startsWith('_')).toSorted();
}

/** Picks the topic to test with. It avoids a view's write-locked topic, where the login has other rights. */
async function pickTestTopic(cluster: Cluster, names: readonly string[]): Promise<Sample | undefined> {
  const some = [...new Set(names)].slice(0, CANDIDATES_MAX);
  const topics = await Promise.all(some.map(async (name) => ({ ...(await cluster.jointTopic(name)), name })));
  const seen = topics.filter(({ error, leaders }) => !error && leaders[0] !== undefined);
  if (seen.length === 0) return undefined;
  const limits = await cluster.send(undefined, writeLimitsOf(seen.map(({ name }) => name)));
  return seen.find((_, at) => !isWriteLock(limits[at]!.limit)) ?? seen[0];
}

function checkApiVersions(versions: Versions, apis: readonly Api[]): Verdict | undefined {
  const missing = apis.filter(({ key, oldest }) => (versions.get(key)?.newest ?? -1) < oldest);
  if (missing.length === 0) return undefined;
  return no(`The broker doesn't speak ${missing.map(({ name, oldest }) => `${name} ${oldest}`).join(', ')}.`);
}

async function settingsVerdict(admin: TopicAdmin, { name }: Sample): Promise<Verdict> {
  const answer = await admin.writeLimit(name);
  if (!answer.error) return YES;
  if (answer.error === KAFKA_ERRORS.unsupportedVersion) return no("The broker doesn't speak DescribeConfigs 4.");
  const isForbidden = answer.error === KAFKA_ERRORS.topicForbidden;
  const advice = isForbidden ? ` Give it ${admin.right('DescribeConfigs')} on that topic.` : '';
  return no(declined('read the settings of', name, answer) + advice);
}

async function viewsVerdict(admin: TopicAdmin, { name, id, replicas }: Sample): Promise<Verdict> {
  if (id === NO_UUID) return no(`The broker gives the topic ${name} no id.`);
  const answer = await admin.create({ name: TRIAL_TOPIC, partitions: 1 }, replicas, true);
  if (!answer.error) return YES;
  const lock = `${WRITE_LIMIT}=${WRITE_LOCK}`;
  if (answer.error === KAFKA_ERRORS.topicForbidden || answer.error === KAFKA_ERRORS.topicExists)
    return yes(`A topic with ${lock} wasn't tried, because Winnow's principal can't create ${TRIAL_TOPIC}.`);
  return no(`A view needs a topic with ${lock}. ${declined('create', TRIAL_TOPIC, answer)}`);
}

async function authorizerVerdict(admin: TopicAdmin): Promise<Verdict> {
  return (await admin.lacksAuthorizer()) ? no('The broker has no authorizer.') : YES;
}

type RightsVerdict = Verdict & { readonly isTooGenerous?: true };

/** Compares the authorized operations that the broker reports for the login with what it then allows. */
async function rightsVerdict(cluster: Cluster, admin: TopicAdmin, topic: Sample): Promise<RightsVerdict> {
  const { name } = topic;
  const reported = await admin.operations(name);
  if (isAuthorized(reported, 'Read') === undefined) return no("The broker doesn't report authorized operations.");
  const tried = await triedOperations(cluster, admin, topic);
  const wrong = tried.filter(([operation, isAllowed]) => isAuthorized(reported, operation) !== isAllowed);
  const listOf = (some: typeof tried): string => some.map(([operation]) => admin.right(operation)).join(', ');
  const refused = wrong.filter(([, isAllowed]) => !isAllowed);
  if (refused.length > 0) {
    const detail = `The broker reports that Winnow's principal has ${listOf(refused)} on ${name}, but refuses that.`;
    return { ...no(detail), isTooGenerous: true };
  }
  if (wrong.length > 0)
    return no(`The broker allows Winnow's principal ${listOf(wrong)} on ${name}, but doesn't report that.`);
  return tried.some(([, isAllowed]) => !isAllowed)
    ? YES
    : yes(
        `Winnow's principal has each permission that was tried on ${name}, so check that a reader without permissions is refused.`,
      );
}

/** Says for each operation whether the broker allows it. One that ends in an unexpected error is left out. */
async function triedOperations(
  cluster: Cluster,
  admin: TopicAdmin,
  { name, leaders }: Sample,
): Promise<(readonly [TopicOperation, boolean])[]> {
  const { none, offsetOutOfRange, topicForbidden } = KAFKA_ERRORS;
  // To grow a topic to its present size changes nothing, even at a broker that ignores the trial.
  const growing = await admin.grow([{ name, partitions: leaders.length }], true).catch(asRefusal);
  const errors: (readonly [TopicOperation, number | undefined])[] = [
    ['Describe', none],
    ['Read', await cluster.send(leaders[0], fetchBeyondEnd(name))],
    ['DescribeConfigs', (await admin.writeLimit(name)).error],
    ['Alter', growing instanceof Refusal ? undefined : (growing.get(name)?.error ?? none)],
  ];
  return errors
    .filter(([, error]) => error === none || error === offsetOutOfRange || error === topicForbidden)
    .map(([operation, error]) => [operation, error !== topicForbidden]);
}

/** Answers with the error of the first partition. */
function fetchBeyondEnd(name: string): BrokerRequest<number | undefined> {
  const topics = [{ name, partitions: [{ index: 0, offset: BEYOND_ANY_END }] }];
  return FETCH_BY_NAME.createRequest({ topics }, (reply) => reply.topics[0]?.partitions[0]?.error);
}

/** Returns the first `no`, or else the first `unknown`, or else the last verdict. */
function worstOf(...verdicts: readonly Verdict[]): Verdict {
  const firstThat = (works: Verdict['works']): Verdict | undefined => verdicts.find((one) => one.works === works);
  const { works, detail } = firstThat('no') ?? firstThat('unknown') ?? verdicts.at(-1)!;
  return { works, ...(detail !== undefined && { detail }) };
}

function untested(thrown: unknown): Verdict {
  return unknown(asRefusal(thrown).problem.detail);
}

function yes(detail: string): Verdict {
  return { works: 'yes', detail };
}

function no(detail: string): Verdict {
  return { works: 'no', detail };
}

function unknown(detail: string): Verdict {
  return { works: 'unknown', detail };
}
