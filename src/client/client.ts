/**
 * The exports of `winnow/client` (docs/contract/clients.md). The client needs only `fetch` and `WebSocket`, not Node.
 *
 * `cel`, `laser`, `net` and `iii` build filters in those languages.
 */
// Readers support `await using`. This line gives users the types for it, whatever their own `lib` setting is.
/// <reference lib="esnext.disposable" preserve="true" />
export { Winnow, Stream, Topic, type TopicOptions } from './winnow.js';
export type { LeftOutRecords, SkippedOffsets, WinnowOptions } from './connection.js';
export type { Timer } from './timer.js';
export {
  ConsumerGroup,
  ConsumerGroupSetupError,
  type CreateGroupOptions,
  type GroupInfo,
  type ResetTo,
} from './group.js';
export {
  GroupFilter,
  type BoundFilter,
  type ConfigureOptions,
  type GroupDefinition,
  type GroupPreview,
  type PartitionPreview,
} from './group-filter.js';
export {
  SavedFilters,
  type CheckTarget,
  type DropOptions,
  type FilterListOptions,
  type ListOptions,
  type TestRecord,
} from './filters.js';
export {
  newOperationId,
  type ChangeOptions,
  type CheckOptions,
  type CheckedDefinition,
  type FilterDefinition,
  type FilterObject,
  type GroupObject,
  type ResetGroup,
  type Revision,
  type Warned,
} from './change.js';
export {
  View,
  type ChangeViewOptions,
  type CreateViewOptions,
  type DeleteViewOptions,
  type ViewDefinition,
  type ViewFaults,
  type ViewFilter,
  type ViewLists,
  type ViewStatusOptions,
} from './view.js';
export { Me, type GroupRights, type ViewRights } from './me.js';
export { ReaderBuilder, type MemberOptions, type Start } from './reader-builder.js';
export { GroupReader, type Waiting } from './reader.js';
export { Commit, Consumer, type CommitPolicy, type ConsumerOptions } from './consumer.js';
export type { PolicyChange, PolicyChangeHandler } from './auto-rejoin.js';
export type { PartitionErrorHandler } from './stuck-partitions.js';
export type { GiveUpHandler } from './poll-limit.js';
export type { NotJsonError, PayloadLook } from './not-json.js';
export { WinnowRecord, type RecordHeader } from './record.js';
export type { LocalGuard, PageJudge } from './local-guard.js';
export type { PagePolicy, ScanPage } from './page.js';
export { type ListedRecord, ScanBrokenError, type ScanEnd, ScanIncompleteError, type ScanOptions } from './scan.js';
export type { FilterMatches, LeftOutRecord, SparseScanOptions, SparseScanResult } from './sparse-scan.js';
export { type BatchResult, Channel, type ChannelFilter, type ChannelRecord, type ChannelSource } from './channel.js';
export {
  Search,
  SearchIncompleteError,
  type SearchOptions,
  type SearchProblem,
  type SearchRecord,
  type SearchSummary,
} from './search.js';
export type { SearchCount, SearchFieldCounts, SearchProgress } from './search-progress.js';
export {
  ClosedError,
  ConnectionError,
  FilterExecutionError,
  FilterFaultError,
  FilterOversizedRecordError,
  NotOfThisReaderError,
  PartitionLostError,
  PolicyChangedError,
  ReplyError,
  ServiceError,
  WinnowError,
} from './errors.js';
export type {
  GroupFault,
  GroupMember,
  GroupStatus,
  Membership,
  PartitionStatus,
  PartitionWait,
  ViewReader,
} from '../api/group-status.js';
export type { GroupSnapshot, HistoryEntry, OffsetSnapshot, ViewHistory } from '../api/view-history.js';
export type { FilterCheck, Finding } from '../api/filter-request.js';
export type {
  OffsetFall,
  ViewAccess,
  ViewAcl,
  ViewCheck,
  ViewFetching,
  ViewObject,
  ViewProblem,
  ViewStatus,
} from '../api/views.js';
export type { Rewind, RewindRequest } from '../api/view-rewind.js';
export type { WhyGroup, WhyReply, WhyRequest, WhyVerdict } from '../api/view-why.js';
export type { KafkaLoad, LoadRow } from '../api/kafka-load.js';
export type { DeclaredField, Field, FieldsReply, FieldsRequest, TopValue } from '../api/browse/fields.js';
export type { Source, TopicEntry, TopicPartition } from '../api/browse/topics.js';
export type { LeftOut } from '../api/page.js';
export type { Warning } from '../api/warnings.js';
export type { PayloadCodec } from '../core/codecs.js';
export type { ErrorCode } from '../core/error-codes.js';
export { faultAdvice, faultText, maySkip } from '../core/record/fault-advice.js';
export { cel, celField, type Expression, type ExpressionValue } from '../engine/filter/dialect/cel/build.js';
export * as iii from '../engine/filter/dialect/iii/build.js';
export * as laser from '../engine/filter/dialect/laser/build.js';
export * as net from '../engine/filter/dialect/net/build.js';
