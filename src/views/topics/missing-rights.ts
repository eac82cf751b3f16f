/**
 * Names all ACLs that Winnow's principal lacks for a new private view, so that one request to Kafka's administrator is
 * enough (docs/operating/kafka-rights.md).
 *
 * Invariant: a `kafka-acls` command is suggested only for a resource on which the broker has refused something. That
 * resource already has ACLs or is closed by default, so adding an ACL locks nobody else out.
 */
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import { isAuthorized } from '../../connectors/kafka/protocol/operations.js';
import { hasAcls, type TopicOperation } from '../../connectors/kafka/rights-kind.js';
import { aclsIn, allowing, grantOptions } from './acl-rules.js';
import { loginPolicy } from './iam-policy.js';
import { askOwnPrincipal, ownPrincipal } from './own-principal.js';
import type { TopicAdmin } from './topic-admin.js';

/** Without a `topic`, the operations are on the cluster. */
interface MissingOperations {
  readonly topic?: string;
  readonly operations: readonly TopicOperation[];
}

/** What the login does with a view's topic. */
export const VIEW_OPERATIONS: readonly TopicOperation[] = ['Describe', 'DescribeConfigs', 'Alter', 'Create'];
const BASE_OPERATIONS: readonly TopicOperation[] = ['Read', 'DescribeConfigs'];

/**
 * Returns undefined unless a missing right blocks creating the view. Checks and the status report other missing ones.
 */
export async function missingRights(admin: TopicAdmin, view: string, base: string): Promise<string | undefined> {
  const [onBase, onView] = await Promise.all([
    findMissingOperations(admin, base, BASE_OPERATIONS),
    findMissingOperations(admin, view, VIEW_OPERATIONS),
  ]);
  const cause = onBase.includes('Read') ? `read ${base} (base_forbidden)` : await refusedStep(admin, view, onView);
  if (cause === undefined) return undefined;
  const isUnlisted = hasAcls(admin.rightsKind) && (await admin.clusterAcls()).error === KAFKA_ERRORS.clusterForbidden;
  const all: MissingOperations[] = [
    { topic: base, operations: onBase },
    { topic: view, operations: onView },
    { operations: isUnlisted ? ['Describe'] : [] },
  ];
  const lacks = all.filter(({ operations }) => operations.length > 0);
  const named = lacks.map(({ topic = 'the cluster', operations }) => {
    const rights = new Set(operations.map((one) => admin.right(one)));
    return `${[...rights].join(', ')} on ${topic}`;
  });
  const fact = `The principal in kafka.broker may not ${cause}. Check that name first. For this view it lacks ${named.join('; ')}.`;
  if (admin.rightsKind === 'iam')
    return `${fact} Replace the words in capitals, and give its role this IAM policy: ${loginPolicy(admin.broker, view, base)}`;
  return hasAcls(admin.rightsKind) ? `${fact} ${await grantAdvice(admin, lacks)}` : fact;
}

/** Returns the `needed` operations that the login lacks. If it can't describe the topic, the ACLs show what it has. */
async function findMissingOperations(
  admin: TopicAdmin,
  topic: string,
  needed: readonly TopicOperation[],
): Promise<TopicOperation[]> {
  const operations = await admin.operations(topic);
  const refused = needed.filter((one) => isAuthorized(operations, one) === false);
  if (operations !== 0 || !hasAcls(admin.rightsKind)) return refused;
  const acls = aclsIn(await admin.acls(topic));
  const { name } = await ownPrincipal(admin.broker, acls);
  const isGiven = (one: TopicOperation): boolean =>
    (one === 'Create' || one === 'DescribeConfigs') && allowing(acls, name, one).length > 0;
  return refused.filter((one) => !isGiven(one));
}

/**
 * Names the step of creating the view's topic that would be refused. Lacking only Create doesn't count: with
 * DescribeConfigs, the login can adopt a topic that an administrator creates, and a later message advises that.
 */
async function refusedStep(
  admin: TopicAdmin,
  name: string,
  lacked: readonly TopicOperation[],
): Promise<string | undefined> {
  if (lacked.includes('Describe')) return `describe the topic ${name}`;
  if (!lacked.includes('Create') || !lacked.includes('DescribeConfigs')) return undefined;
  // Create on the cluster would be enough too, and only a validate-only request shows whether the login has it.
  const { error } = await admin.create({ name, partitions: 1 }, 1, true);
  return error === KAFKA_ERRORS.topicForbidden ? `create the topic ${name}` : undefined;
}

async function grantAdvice(admin: TopicAdmin, lacks: readonly MissingOperations[]): Promise<string> {
  const { name, isKnown } = await askOwnPrincipal(admin);
  const commands = lacks.map(({ topic, operations }) =>
    admin.command('acls', topic, `${topic === undefined ? '--cluster ' : ''}${grantOptions(name, operations)}`),
  );
  const doubt = isKnown ? '' : `If the broker has another name for the principal, put that in place of ${name}. `;
  return [`${doubt}Run this, with an administrator's credentials in --command-config FILE:`, ...commands].join('\n');
}
