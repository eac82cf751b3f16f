/** Says why Winnow's own login can't commit for a Kafka group, and what to do about it. */
import { shellWord } from '../core/shell-word.js';
import { KAFKA_ERRORS } from '../kafka/protocol/error-codes.js';
import { groupRight, hasAcls } from '../kafka/rights-kind.js';
import type { OffsetCopy } from '../wire/offset-copy.js';
import { grantOptions } from '../views/acl-rules.js';
import { askOwnPrincipal } from '../views/own-principal.js';
import type { TopicAdmin } from '../views/topic-admin.js';

/** What a tool's commit gets from a group with members: ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID, REBALANCE_IN_PROGRESS. */
const MEMBER_ERRORS: readonly number[] = [22, 25, 27];

type Side = OffsetCopy['to'];

/** Finds what shows without a commit. `otherWay` goes on from "Stop its consumers". */
export async function obstaclesToCommit(
  admin: TopicAdmin,
  to: Side,
  otherWay = '',
): Promise<{ ofMembers: string[]; ofRights: string[] }> {
  const offsets = admin.offsetsOf(to.group);
  const [hasMembers, mayUseGroup, readable] = await Promise.all([
    offsets.hasMembers(),
    offsets.isWritable(),
    admin.readable([to.topic]),
  ]);
  const lacks = { group: mayUseGroup === false, topic: readable.get(to.topic) === false };
  return {
    ofMembers: hasMembers ? [membersText(to, otherWay)] : [],
    ofRights: lacks.group || lacks.topic ? [await rightsText(admin, to, lacks)] : [],
  };
}

export async function causeOf(error: number, admin: TopicAdmin, to: Side, otherWay = ''): Promise<string> {
  if (MEMBER_ERRORS.includes(error)) return membersText(to, otherWay);
  const lacks = { group: error === KAFKA_ERRORS.groupForbidden, topic: error === KAFKA_ERRORS.topicForbidden };
  if (lacks.group || lacks.topic) return rightsText(admin, to, lacks);
  if (error === KAFKA_ERRORS.groupNotFound) return `The group ${to.group} is no consumer group. Choose another id.`;
  return `The broker refused the commit with Kafka error ${error}.`;
}

function membersText({ group }: Side, otherWay: string): string {
  return `The group ${group} has members. Stop its consumers${otherWay}. A consumer that was killed stays a member until its session times out.`;
}

/** Names only what is missing: on a cluster that is open by default, a first ACL would lock the consumers out. */
async function rightsText(
  admin: TopicAdmin,
  { topic, group }: Side,
  lacks: { group: boolean; topic: boolean },
): Promise<string> {
  const { rightsKind } = admin;
  const rights = [
    ...(lacks.group ? [`${groupRight(rightsKind, 'Read')} on the group ${group}`] : []),
    ...(lacks.topic ? [`${admin.right('Read')} on the topic ${topic}`] : []),
  ];
  const fact = `To commit, ${admin.who} needs ${rights.join(' and ')}.`;
  const onGroup = lacks.group ? `--group=${shellWord(group)} ` : '';
  const grant = onGroup + grantOptions((await askOwnPrincipal(admin)).name, ['Read']);
  return hasAcls(rightsKind) ? `${fact} ${admin.advice('acls', lacks.topic ? topic : undefined, grant)}` : fact;
}
