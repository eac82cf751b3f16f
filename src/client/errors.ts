/**
 * The errors that the client throws (docs/contract/clients.md §6). Each has a class and one of the service's error
 * codes. Match on `code`: `instanceof` fails if a process has two copies of this package.
 *
 * `retryable` means that the same call may succeed later. The client has already retried it by then.
 */
import type { ErrorCode } from '../core/error-codes.js';
import { faultAdvice, faultText, type NamedFault } from '../core/record/fault-advice.js';
import type { Finding } from '../api/filter-request.js';
import type { ProblemDocument } from '../api/problem.js';
import { isPermanentTlsFailure } from '../core/tls/diagnosis.js';

/** The base class of the client's errors. */
export class WinnowError extends Error {
  override readonly name: string = 'WinnowError';
  readonly code: ErrorCode;
  readonly retryable: boolean;

  constructor(code: ErrorCode, message: string, options: ErrorOptions & { readonly retryable?: boolean } = {}) {
    super(message, options);
    this.code = code;
    this.retryable = options.retryable ?? false;
  }
}

/** The service sent an error, as its response or in the middle of a stream. `problem` is its error document. */
export class ServiceError extends WinnowError {
  override readonly name = 'ServiceError';
  readonly problem: ProblemDocument;
  /** What the checks found, if they refuse a change. Otherwise it is empty. */
  readonly findings: readonly Finding[];
  /** Set if the change is accepted when it is sent again with this as its option `overrule`. */
  readonly overrule: readonly string[] | undefined;
  /** How long the service asks the client to wait before the next attempt. */
  readonly retryAfterMs: number | undefined;

  constructor(problem: ProblemDocument, retryAfterMs?: number) {
    super(problem.code, problem.detail, { retryable: problem.retryable });
    this.problem = problem;
    this.findings = problem.findings ?? [];
    this.overrule = problem.overrule;
    this.retryAfterMs = retryAfterMs;
  }
}

/**
 * The service was unreachable, didn't answer in time, or its reply was cut off. The outcome is unknown. It isn't
 * `retryable` after a permanent TLS failure, such as an untrusted certificate.
 */
export class ConnectionError extends WinnowError {
  override readonly name = 'ConnectionError';
  /** How long a proxy asks the client to wait before the next attempt. */
  readonly retryAfterMs: number | undefined;

  constructor(message: string, options: ErrorOptions = {}, retryAfterMs?: number) {
    super('unavailable', message, { ...options, retryable: !isPermanentTlsFailure(options.cause) });
    this.retryAfterMs = retryAfterMs;
  }
}

/** A reply breaks the protocol. No part of it reached the application. */
export class ReplyError extends WinnowError {
  override readonly name = 'ReplyError';

  constructor(message: string, options: ErrorOptions = {}) {
    super('backend', message, options);
  }
}

/** A filter stopped at a record. Everything before that record has been delivered. */
export class FilterExecutionError extends WinnowError {
  override readonly name: string = 'FilterExecutionError';
  readonly reason: string;
  readonly partitionId: number;
  readonly offset: number;

  constructor(code: ErrorCode, message: string, at: { reason: string; partitionId: number; offset: number }) {
    super(code, message);
    this.reason = at.reason;
    this.partitionId = at.partitionId;
    this.offset = at.offset;
  }
}

/** The filter can't evaluate the record at `offset`, and its fault policy is `stop`. Code `conflict`. */
export class FilterFaultError extends FilterExecutionError {
  override readonly name = 'FilterFaultError';
  /** The schema that the record names, by its id or its GUID. */
  readonly schemaId: number | undefined;
  readonly schemaGuid: string | undefined;

  constructor(at: NamedFault & { readonly partitionId: number; readonly offset: number }) {
    const advice = faultAdvice(at, `${skipHint(at)}, or use a filter with the fault policy pass or drop.`);
    const why = faultText(at).replace(/\.$/, '');
    super('conflict', `Record ${at.offset} of partition ${at.partitionId} can't be evaluated: ${why}. ${advice}`, at);
    this.schemaId = at.schema_id;
    this.schemaGuid = at.schema_guid;
  }
}

/** The record at `offset` is larger than a page may be: see `maxReplyBytes` and `largeRecords`. Code `too_large`. */
export class FilterOversizedRecordError extends FilterExecutionError {
  override readonly name = 'FilterOversizedRecordError';
  /** Size of the record as stored. */
  readonly bytes: number | undefined;

  constructor(at: { partitionId: number; offset: number; bytes: number | undefined }) {
    const size = at.bytes === undefined ? '' : ` (${at.bytes} bytes)`;
    const message = `Record ${at.offset} of partition ${at.partitionId}${size} does not fit on a page. Read it with a larger maxReplyBytes or with largeRecords (up to the service's limits.max_payload_bytes).`;
    super('too_large', message, { ...at, reason: 'oversized_record' });
    this.bytes = at.bytes;
  }
}

function skipHint({ partitionId, offset }: { partitionId: number; offset: number }): string {
  return `Skip it with group.skip(${partitionId}, ${offset}) or "winnow group skip STREAM TOPIC GROUP --partition ${partitionId} --offset ${offset}"`;
}

/** This member no longer holds the partition. Its next holder gets every record that wasn't stored. */
export class PartitionLostError extends WinnowError {
  override readonly name = 'PartitionLostError';
  readonly partitionId: number;

  constructor(partitionId: number, options: ErrorOptions = {}) {
    super(
      'conflict',
      `This member no longer holds partition ${partitionId}. Its next holder continues after the stored offset.`,
      options,
    );
    this.partitionId = partitionId;
  }
}

/** The group's policy or identity changed after the reader joined. Call `rejoin()` to continue with the new one. */
export class PolicyChangedError extends WinnowError {
  override readonly name = 'PolicyChangedError';

  constructor(message: string, options: ErrorOptions = {}) {
    super('conflict', message, options);
  }
}

/** A record or page that this reader did not hand out since it joined; nothing was finished or stored. */
export class NotOfThisReaderError extends WinnowError {
  override readonly name = 'NotOfThisReaderError';

  constructor() {
    super(
      'conflict',
      'This record or page came from another reader, or was read before rejoin(). Read it again before you acknowledge it.',
    );
  }
}

/** The reader, consumer or channel has been closed. */
export class ClosedError extends WinnowError {
  override readonly name = 'ClosedError';

  constructor(message: string = 'This reader or consumer is closed. Create a new one to continue reading.') {
    super('invalid_request', message);
  }
}
