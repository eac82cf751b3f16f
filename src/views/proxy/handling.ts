/**
 * What the listener does with each of Kafka's requests. A new API doesn't compile until it has a row here.
 *
 * Fetch and ShareFetch have their own path (`fetch/`), and the relay follows the logins itself.
 */
import type { ApiName } from '../../connectors/kafka/protocol/apis.js';
import type { ConnectionAudit } from './connection-audit.js';
import { ConnectionFault } from './connection-fault.js';
import { setCommitMetadata } from './floors/commit-metadata.js';
import { hideFloors } from './floors/hidden-floors.js';
import type { PlaceKeeper } from './floors/place-keeper.js';
import type { NamedPartition } from './pace.js';
import type { Overlap } from './pipeline.js';
import * as replies from './replies.js';
import { coordinatedGroups, fetchedGroups, hasReply, memberGroup, type Request } from './request.js';
import type { ViewCall } from './views/bases.js';
import { isQuickLookup, offsetsAskedFor } from './views/offsets.js';
import { showBases } from './views/partitions.js';
import { type Refused, refuseAfter, refuseProduce, refuseTransaction } from './views/refusals.js';
import { showSettings } from './views/settings.js';
import type { ViewRequests } from './views/view-requests.js';

/** A request in flight, and those who may change it. */
export interface HandledCall extends ViewCall {
  readonly views: ViewRequests | undefined;
  readonly keeper: PlaceKeeper | undefined;
  readonly audit: ConnectionAudit | undefined;
}

/** Returns another body, or nothing if that stays as it is. */
type Changed = Promise<Uint8Array | void> | void;
type ReplyStep = (call: HandledCall, reply: Buffer) => Changed;

/** The steps run in this order. */
export interface Handling {
  /**
   * How it overlaps with its neighbours. Without a kind it is a barrier: it waits for all earlier replies, and nothing is
   * read until it has its own. Commits are barriers, so that those of a client that has left can still be dropped.
   */
  readonly overlap?: (request: Request) => Overlap | undefined;
  /** The partitions for which a client that asks without pause is slowed down. */
  readonly paced?: (request: Request) => readonly NamedPartition[];
  /** The groups for which the sender may be reading. */
  readonly groups?: (request: Request) => readonly string[];
  /** True if consumers send it before their first Fetch. */
  readonly isStart?: true;
  /** True if its connection has no maximum age, because a disconnect could lose a write or cost a member its place. */
  readonly pins?: true;
  readonly refuse?: (call: HandledCall) => Promise<Refused | undefined> | undefined;
  /** Runs before the broker gets the request. */
  readonly before?: (call: HandledCall) => Changed;
  /** True if the request is read again with its reply. Otherwise another connection may have its memory by then. */
  readonly keepsBody?: true;
  /** Each gets the reply that the one before has left. */
  readonly after?: readonly ReplyStep[];
  readonly rewrite?: replies.Rewrite;
}

/** Kafka's limit on any string. */
const STRING_LENGTH_MAX = 0x7fff;

const PASS: Handling = {};
const OWN_PATH: Handling = {};
const READ_ONLY: Handling = { overlap: () => 'relayed' };

const overlapOffsets: Handling['overlap'] = (request) => (isQuickLookup(request) ? 'lookup' : undefined);

function forViews(correct: typeof showBases): ReplyStep {
  return (call, reply) => call.views?.corrected(call, reply, correct);
}

const askBases: ReplyStep = (call, reply) => call.views?.offsetsOfBases(call, reply);
const prepareAssignment: ReplyStep = (call, reply) => call.keeper?.prepareAssignment(call, reply);

/** The audit gets the broker's own reply, once the catalog has said which topics are views. */
const showAndAudit: ReplyStep = async (call, reply) => {
  const shown = await call.views?.corrected(call, reply, showBases);
  call.audit?.noteMetadata(reply, call.request.version, (name) => call.views?.baseOf(name));
  return shown;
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
    overlap: overlapOffsets,
    paced: offsetsAskedFor,
    keepsBody: true,
    after: [askBases, (call, reply) => call.keeper?.lowerEnds(call, reply)],
  },
  OffsetForLeaderEpoch: { overlap: overlapOffsets, paced: offsetsAskedFor, keepsBody: true, after: [askBases] },

  Produce: {
    pins: true,
    overlap: (request) => (hasReply(request) ? 'relayed' : undefined),
    refuse: (call) => call.views?.refusalOf(call, refuseProduce),
    rewrite: replies.rewriteProduce,
  },
  AddPartitionsToTxn: { refuse: (call) => call.views?.refusalOf(call, refuseTransaction) },
  AlterConfigs: { refuse: (call) => call.views?.refusalOfEdit(call) },
  IncrementalAlterConfigs: { refuse: (call) => call.views?.refusalOfEdit(call) },
  DeleteRecords: { keepsBody: true, after: [forViews(refuseAfter)] },
  DescribeProducers: { keepsBody: true, after: [forViews(refuseAfter)] },

  FindCoordinator: { ...READ_ONLY, groups: coordinatedGroups, rewrite: replies.rewriteCoordinators },
  JoinGroup: { groups: memberGroup, isStart: true, pins: true, before: (call) => call.keeper?.follow('join', call) },
  SyncGroup: { groups: memberGroup, before: (call) => call.keeper?.follow('sync', call), after: [prepareAssignment] },
  Heartbeat: { groups: memberGroup, pins: true, before: (call) => call.keeper?.follow('classicHeartbeat', call) },
  ConsumerGroupHeartbeat: {
    groups: memberGroup,
    pins: true,
    before: (call) => call.keeper?.follow('heartbeat', call),
    after: [prepareAssignment],
  },
  StreamsGroupHeartbeat: { groups: memberGroup, pins: true },
  OffsetCommit: { groups: memberGroup, before: setCommitMetadata },
  OffsetFetch: {
    groups: fetchedGroups,
    isStart: true,
    keepsBody: true,
    after: [(call, reply) => hideFloors(call, reply, call.keeper)],
  },
  ShareAcknowledge: { rewrite: replies.rewriteShareAcknowledge },

  LeaveGroup: PASS,
  DescribeGroups: READ_ONLY,
  ListGroups: READ_ONLY,
  CreateTopics: PASS,
  DeleteTopics: PASS,
  InitProducerId: PASS,
  AddOffsetsToTxn: PASS,
  EndTxn: PASS,
  TxnOffsetCommit: PASS,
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

/** The groups for which the sender of this request may be reading. */
export function groupsNamed(request: Request): readonly string[] {
  const groups = HANDLING[request.name].groups?.(request) ?? [];
  if (groups.some((group) => group.length > STRING_LENGTH_MAX)) throw new ConnectionFault("a group's name is too long");
  return groups.filter((group) => group !== '');
}

/** Returns the body for the client, in parts. */
export async function rewriteReply(
  { name, version }: Pick<Request, 'name' | 'version'>,
  body: Buffer,
  cluster: replies.ClusterView,
): Promise<readonly Uint8Array[]> {
  return HANDLING[name].rewrite?.(body, version, cluster) ?? [body];
}
