/**
 * The table of what the Kafka proxy does with each type of request, before and after forwarding it to the broker. A new
 * API doesn't compile until it has a row here.
 *
 * Fetch and ShareFetch are handled in `fetch/`, and `relay.ts` tracks the SASL requests itself.
 */
import type { ApiName } from '../../connectors/kafka/protocol/apis.js';
import { lowerOffsets } from './commits/list-offsets.js';
import { answerOffsetFetch } from './commits/offset-fetch.js';
import { setResetMarks } from './commits/reset-mark.js';
import { noteAssignment } from './commits/split-join.js';
import { ConnectionFault } from './connection-fault.js';
import type { HandledCall } from './handled-call.js';
import type { NamedPartition } from './rate-limiter.js';
import type { PipelineKind } from './pipeline.js';
import * as replies from './replies.js';
import { coordinatedGroups, fetchedGroups, hasReply, memberGroup, type Request } from './request.js';
import { isQuickLookup, offsetsAskedFor } from './views/offsets.js';
import { showBases } from './views/partitions.js';
import { type Refused, refuseAfter, refuseProduce, refuseTransaction } from './views/refusals.js';
import { showSettings } from './views/settings.js';

/** A replacement for the message's body, or nothing to leave the body unchanged. */
type Changed = Promise<Uint8Array | void> | void;
type ReplyStep = (call: HandledCall, reply: Buffer) => Changed;

/** How one type of request is handled. The steps run in the order of these fields. */
export interface Handling {
  /**
   * How the request may be pipelined with others on its connection (`pipeline.ts`). Undefined makes it a barrier: it
   * waits for all earlier replies, and no further request is read until it is answered. Offset commits are barriers, so
   * that queued commits can still be dropped if the client turns out to have disconnected.
   */
  readonly pipelineKind?: (request: Request) => PipelineKind | undefined;
  /** Returns the partitions for which the request counts against the client's rate limit (`rate-limiter.ts`). */
  readonly rateLimited?: (request: Request) => readonly NamedPartition[];
  /** Returns the consumer groups that the request names, and for which the client may therefore be consuming. */
  readonly groups?: (request: Request) => readonly string[];
  /** True if consumers send this request at startup, before their first Fetch. */
  readonly isStart?: true;
  /**
   * True if the request exempts its connection from `kafka.connection_age`, because a disconnect could lose a write or
   * remove a consumer from its group.
   */
  readonly pins?: true;
  readonly refuse?: (call: HandledCall) => Promise<Refused | undefined> | undefined;
  /** Runs before the broker gets the request. */
  readonly before?: (call: HandledCall) => Changed;
  /**
   * True if handling the reply needs the request's body. Otherwise the request's buffer is released once the request is
   * forwarded, and another connection may reuse it.
   */
  readonly keepsBody?: true;
  /** Steps that run on the broker's reply. Each step gets the reply as the previous step left it. */
  readonly after?: readonly ReplyStep[];
  readonly rewrite?: replies.Rewrite;
}

/** Kafka's limit on any string. */
const STRING_LENGTH_MAX = 0x7fff;

const PASS: Handling = {};
const OWN_PATH: Handling = {};
const READ_ONLY: Handling = { pipelineKind: () => 'relayed' };

const offsetsPipelineKind: Handling['pipelineKind'] = (request) => (isQuickLookup(request) ? 'lookup' : undefined);

function forViews(correct: typeof showBases): ReplyStep {
  return (call, reply) => call.views?.corrected(call, reply, correct);
}

const askBases: ReplyStep = (call, reply) => call.views?.offsetsOfBases(call, reply);

/** For the requests that show as which member Winnow may commit on the connection. */
const OF_MEMBER: Handling = {
  before: (call) => call.groups?.noteRequest(call.request),
  after: [(call, reply) => void call.groups?.noteReply(reply)],
};
const HEARTBEAT: Handling = { ...OF_MEMBER, groups: memberGroup, pins: true };

/**
 * Adapts a Metadata reply for views, then passes the broker's unchanged reply to the audit log. The audit comes second
 * because it needs to know which topics are views, and the first step loads that from the catalog.
 */
const showAndAudit: ReplyStep = async (call, reply) => {
  const shown = await call.views?.corrected(call, reply, showBases);
  call.audit?.noteMetadata(reply, call.request.version, (name) => call.views?.baseOf(name));
  return shown;
};

const beforeCommit: Handling['before'] = async (call) => {
  await call.groups?.noteOffsetCommit(call);
  return setResetMarks(call);
};

export const HANDLING: Readonly<Record<ApiName, Handling>> = {
  Fetch: OWN_PATH,
  ShareFetch: { ...OWN_PATH, pins: true },
  ApiVersions: { keepsBody: true, rewrite: replies.capVersions },
  SaslHandshake: { keepsBody: true },
  SaslAuthenticate: { keepsBody: true },

  Metadata: { keepsBody: true, after: [showAndAudit], rewrite: replies.rewriteMetadata },
  DescribeCluster: { rewrite: replies.rewriteCluster },
  DescribeTopicPartitions: { keepsBody: true, after: [forViews(showBases)] },
  DescribeConfigs: { keepsBody: true, after: [forViews(showSettings)] },
  ListOffsets: {
    pipelineKind: offsetsPipelineKind,
    rateLimited: offsetsAskedFor,
    keepsBody: true,
    after: [askBases, lowerOffsets],
  },
  OffsetForLeaderEpoch: {
    pipelineKind: offsetsPipelineKind,
    rateLimited: offsetsAskedFor,
    keepsBody: true,
    after: [askBases],
  },

  Produce: {
    pins: true,
    pipelineKind: (request) => (hasReply(request) ? 'relayed' : undefined),
    refuse: (call) => call.views?.refusalOf(call, refuseProduce),
    rewrite: replies.rewriteProduce,
  },
  AddPartitionsToTxn: { refuse: (call) => call.views?.refusalOf(call, refuseTransaction) },
  AlterConfigs: { refuse: (call) => call.views?.refusalOfEdit(call) },
  IncrementalAlterConfigs: { refuse: (call) => call.views?.refusalOfEdit(call) },
  DeleteRecords: { keepsBody: true, after: [forViews(refuseAfter)] },
  DescribeProducers: { keepsBody: true, after: [forViews(refuseAfter)] },

  FindCoordinator: { ...READ_ONLY, groups: coordinatedGroups, rewrite: replies.rewriteCoordinators },
  JoinGroup: { groups: memberGroup, isStart: true, pins: true },
  SyncGroup: { ...OF_MEMBER, groups: memberGroup, after: [noteAssignment] },
  Heartbeat: HEARTBEAT,
  ConsumerGroupHeartbeat: HEARTBEAT,
  StreamsGroupHeartbeat: HEARTBEAT,
  LeaveGroup: OF_MEMBER,
  OffsetCommit: { groups: memberGroup, before: beforeCommit },
  OffsetFetch: { groups: fetchedGroups, isStart: true, keepsBody: true, after: [answerOffsetFetch] },
  ShareAcknowledge: { rewrite: replies.rewriteShareAcknowledge },

  DescribeGroups: READ_ONLY,
  ListGroups: READ_ONLY,
  CreateTopics: PASS,
  DeleteTopics: PASS,
  InitProducerId: PASS,
  AddOffsetsToTxn: PASS,
  EndTxn: PASS,
  TxnOffsetCommit: { before: (call) => call.groups?.noteOffsetCommit(call) },
  DescribeAcls: READ_ONLY,
  CreateAcls: PASS,
  DeleteAcls: PASS,
  AlterReplicaLogDirs: PASS,
  DescribeLogDirs: READ_ONLY,
  CreatePartitions: PASS,
  CreateDelegationToken: PASS,
  RenewDelegationToken: PASS,
  ExpireDelegationToken: PASS,
  DescribeDelegationToken: READ_ONLY,
  DeleteGroups: PASS,
  ElectLeaders: PASS,
  AlterPartitionReassignments: PASS,
  ListPartitionReassignments: READ_ONLY,
  OffsetDelete: PASS,
  DescribeClientQuotas: READ_ONLY,
  AlterClientQuotas: PASS,
  DescribeUserScramCredentials: READ_ONLY,
  AlterUserScramCredentials: PASS,
  DescribeTransactions: READ_ONLY,
  ListTransactions: READ_ONLY,
  ConsumerGroupDescribe: READ_ONLY,
  GetTelemetrySubscriptions: PASS,
  PushTelemetry: PASS,
  ListConfigResources: READ_ONLY,
  ShareGroupHeartbeat: PASS,
  ShareGroupDescribe: READ_ONLY,
  StreamsGroupDescribe: READ_ONLY,
  DescribeShareGroupOffsets: READ_ONLY,
  AlterShareGroupOffsets: PASS,
  DeleteShareGroupOffsets: PASS,
  StreamsGroupTopologyDescriptionUpdate: PASS,
};

/** The consumer groups that the request names, and for which the client may therefore be consuming. */
export function groupsNamed(request: Request): readonly string[] {
  const groups = HANDLING[request.name].groups?.(request) ?? [];
  if (groups.some((group) => group.length > STRING_LENGTH_MAX)) throw new ConnectionFault("a group's name is too long");
  return groups.filter((group) => group !== '');
}

/** Applies the API's `rewrite`, if any. Returns the reply's body for the client, as buffers to write in order. */
export async function rewriteReply(
  { name, version }: Pick<Request, 'name' | 'version'>,
  body: Buffer,
  cluster: replies.ClusterView,
): Promise<readonly Uint8Array[]> {
  return HANDLING[name].rewrite?.(body, version, cluster) ?? [body];
}
