/**
 * Handles `POST /v1/search` (docs/contract/search.md).
 *
 * Invariants:
 * - A search counts as open from its request headers until its response has closed. That bounds slow clients' memory.
 * - The status line is sent with the `begin` frame, so an error before that frame is an HTTP error status.
 * - The next event is requested only when the response stream has drained (backpressure).
 */
import { budgetCaps } from '../../config/load.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { DEADLINE_MS_DEFAULT } from '../../core/limits/limits.js';
import { refuseClientGone } from '../../server/run/acquire.js';
import type { Described, RecordDescriber, RecordForm } from '../../server/run/record-describer.js';
import type { FoundRecord, SearchBegin, SearchEvent, SearchQuery, SearchStatus } from '../../search/query.js';
import { search } from '../../search/search.js';
import { problemDocument } from '../../api/problem.js';
import {
  type SearchFrame,
  SearchFrameSchema,
  type SearchRequest,
  SearchRequestSchema,
  VALUE_BYTES_DEFAULT,
} from '../../api/browse/search.js';
import { Accept, CURL_ADVICE, NDJSON_TYPE, streamType } from '../../server/http/accept.js';
import { SearchAudit } from './search-audit.js';
import { closeIfUnread, ReplyStream } from '../../server/http/reply-stream.js';
import { stackWithoutMessage } from '../../server/http/log.js';
import { type RouteCall, route } from '../../server/http/route.js';
import { SATELLITES } from '../../server/http/routes/openapi-examples.js';
import { queryOf } from './search-query.js';
import { codecProblem, heldBackMember, inRequest, lastFrame, partitionsOf, progressFrame } from './search-reply.js';
import { progressPauseMs, requestWarnings, topicEntry, unreadProblems } from './search-reply.js';
import { type Counting, countingOf, linesOf, selectionOf, textWithCounts } from '../../search/values.js';
import { withWarnings } from '../../server/http/routes/warnings.js';

/**
 * How many broken records of one reply get a `detail`. After that, only the first of each topic gets one. Each `detail`
 * costs a worker task, and with a wrong codec every record is broken.
 */
const DETAILS_MAX = 20;

/**
 * A client that reads nothing for this many times `http.reply_timeout` is disconnected. The time is long, because a
 * slow client seems to read nothing until it has emptied the socket buffers, which hold megabytes.
 */
const STALLED_TIMEOUTS = 20;

const RECORD_FRAME = { frame: 'record', partition: 0, offset: 0, timestamp: 0, payload: { table: 'satellites' } };

export const SEARCH = route({
  id: 'search',
  method: 'POST',
  url: '/v1/search',
  label: 'search',
  access: ['scan', 'source:read'],
  countsAs: 'scan',
  summary: 'Search one topic or several',
  description:
    'Returns the matching records decoded, oldest or newest first, or counts them, and says how far it read.',
  body: SearchRequestSchema,
  examples: [
    { source: { stream: 'fleet', topic: 'changes' }, store: 'data', ...SATELLITES, order: 'newest', limit: 20 },
  ],
  reply: {
    description: 'A stream of frames, which is complete only if it ends with `end` or `error`.',
    content: { [NDJSON_TYPE]: { schema: SearchFrameSchema, isStream: true, example: RECORD_FRAME } },
  },
  before: ({ request, trace, runner }) => {
    if (streamType(new Accept(request.headers.accept), [NDJSON_TYPE]) === undefined)
      refuse('invalid_request', `The Accept header must allow ${NDJSON_TYPE}. ${CURL_ADVICE}`, { status: 406 });
    // The reply may have closed while a token was checked. Nothing would release the slot then.
    if (trace.disconnected.aborted) refuseClientGone();
    trace.slot = runner().openSearch(trace);
  },
  handle: async ({ body, ...call }) => {
    const { reply, trace, runner, log, config } = call;
    const stream = new ReplyStream(reply.raw, NDJSON_TYPE);
    const restart = closeIfUnread(reply.raw, config.http.reply_timeout * STALLED_TIMEOUTS, () => trace.cut());
    try {
      for await (const text of new SearchReply(call, body).lines()) {
        stream.write(Buffer.from(text));
        restart();
        await stream.drained(runner().stopped);
      }
      reply.raw.end();
      restart();
    } catch (thrown) {
      if (!reply.raw.headersSent) throw thrown instanceof Refusal ? new Refusal(inRequest(thrown.problem)) : thrown;
      // The missing last frame tells the client that the stream was cut.
      log.error(
        { request_id: trace.requestId, route: trace.route, fault: stackWithoutMessage(thrown) },
        'internal fault',
      );
      reply.raw.destroy();
    }
    reply.hijack();
  },
});

class SearchReply {
  private readonly call: RouteCall;
  private readonly request: SearchRequest;
  private readonly budgets: SearchFrame<'begin'>['budgets'];
  private readonly counting: Counting | undefined;
  private readonly audit: SearchAudit;
  private readonly form: Omit<RecordForm, 'filter' | 'schemas'>;
  private readonly describers = new Map<SearchBegin['spec'], RecordDescriber>();
  private readonly views = new Set<string>();
  /** The topics of which a bad record has got its `detail`. */
  private readonly detailed = new Set<string>();
  /** The topics for which a `problem` frame has already said that the codec may be wrong. */
  private readonly doubted = new Set<string | undefined>();
  private begun!: SearchBegin;
  private detailsLeft = DETAILS_MAX;
  private progressDueAtMs = -Infinity;
  /** True once a `progress` frame has had the warnings about keys. */
  private hasWarned = false;

  constructor(call: RouteCall, request: SearchRequest) {
    const caps = budgetCaps(call.config);
    const lowered = (name: keyof typeof this.budgets, byDefault = Infinity): number =>
      Math.min(Number(request[name] ?? byDefault), caps[name]);
    const hasDeadline = request.follow !== true || request.deadline_ms !== undefined;
    this.counting = countingOf(request);
    this.audit = new SearchAudit(call.trace.audit, request, this.counting !== undefined, call.trace.disconnected);
    this.call = call;
    this.request = request;
    this.budgets = {
      max_examined: lowered('max_examined'),
      max_examined_bytes: lowered('max_examined_bytes'),
      ...(hasDeadline && { deadline_ms: lowered('deadline_ms', DEADLINE_MS_DEFAULT) }),
    };
    this.form = {
      valueBytesMax: request.max_value_bytes ?? VALUE_BYTES_DEFAULT,
      hasRaw: request.raw === true,
      isText: request.json_as_text === true,
      padsTimes: request.pad_times === true,
      namesTopics: request.topics !== undefined,
      ...selectionOf(request),
    };
  }

  async *lines(): AsyncGenerator<string, void, void> {
    const { runner, trace } = this.call;
    for await (const event of search(runner(), await this.query(), trace, trace.disconnected)) {
      for await (const part of this.framesOf(event)) {
        if (typeof part === 'string') yield part;
        else if ('frame' in part) yield `${JSON.stringify(part)}\n`;
        else {
          const problem = problemDocument(part.problem, trace.requestId);
          yield `${JSON.stringify({ frame: 'problem', ...part, problem })}\n`;
        }
      }
    }
  }

  private async query(): Promise<SearchQuery> {
    const { budgets, counting } = this;
    const caps = budgetCaps(this.call.config);
    return {
      ...(await queryOf(this.call, this.request, this.views)),
      budgets: {
        examined: budgets.max_examined,
        bytes: budgets.max_examined_bytes,
        deadlineMs: budgets.deadline_ms,
        // Only an explicit deadline limits this wait. The default just paginates, and an election takes longer.
        leaderWaitMs: this.request.deadline_ms === undefined ? undefined : budgets.deadline_ms,
      },
      keyBudgets: { examined: caps.max_examined, bytes: caps.max_examined_bytes },
      lines: linesOf(this.form),
      countBy: counting && { rows: counting.rows, isUnordered: true, take: (run) => counting.counts.add(run) },
    };
  }

  private async *framesOf(event: SearchEvent): AsyncGenerator<SearchFrame | Described, void, void> {
    const { trace, clock } = this.call;
    if ('totals' in event) yield* this.codecProblems(event);
    switch (event.kind) {
      case 'begin': {
        this.begun = event;
        const frame = await this.begin(event);
        this.audit.begin(event);
        return yield frame;
      }
      case 'records':
        return yield* this.matches(event.records);
      case 'progress': {
        const hasNews = event.warnings !== undefined && !this.hasWarned;
        if (clock.nowMs() < this.progressDueAtMs && !hasNews) return;
        this.hasWarned ||= hasNews;
        const frame = progressFrame(event, event.continuation(), trace.requestId);
        const line = this.statusLine({ ...frame, ...(event.keysRead !== undefined && { keys_read: event.keysRead }) });
        this.progressDueAtMs = clock.nowMs() + progressPauseMs(line.length);
        this.audit.status(event);
        return yield line;
      }
      case 'problem': {
        const { kind: _kind, ...problem } = event;
        if ('problem' in problem) return yield { ...problem, problem: inRequest(problem.problem) };
        if ('deleted' in problem) return yield { frame: 'problem', ...problem };
        const { record, ...place } = problem;
        if (record === undefined || !this.takeDetail(record)) return yield { frame: 'problem', ...place };
        return yield* this.describerOf(record).of([record]);
      }
      case 'end': {
        const last = lastFrame(event, trace.requestId);
        if (last.frame === 'error') trace.outcome = last.problem.code;
        yield* unreadProblems(event, this.request, trace.requestId);
        this.audit.end(event);
        return yield this.statusLine(last);
      }
    }
  }

  private async begin({ policy, topics, ranges, heldBack }: SearchBegin): Promise<SearchFrame<'begin'>> {
    const { request, budgets, call } = this;
    const { requestId } = call.trace;
    const frame = {
      frame: 'begin',
      request_id: requestId,
      budgets,
      policy,
      ...(topics && { topics: topics.map((report) => topicEntry(report, requestId)) }),
      partitions: partitionsOf(ranges, requestId),
      ...heldBackMember({ heldBack }),
      ...requestWarnings(request, this.views),
    } as const;
    // No filter warnings for a saved filter, which its readers must not learn, or a continuation, which stays cheap.
    if ((request.group ?? request.revision ?? request.continuation) !== undefined) return frame;
    // Among several topics, a field that one schema lacks is no mistake.
    const source = { ...request.source, ...(topics?.length === 1 && { topic: topics[0]!.topic }) };
    const filter = { ...request, takesTextList: true };
    return withWarnings(call, frame, filter, source);
  }

  /** Has workers write or count the records, in their order. */
  private async *matches(records: readonly FoundRecord[]): AsyncGenerator<Described, void, void> {
    const { counting } = this;
    for (let start = 0, end = 0; start < records.length; start = end) {
      const describer = this.describerOf(records[start]!);
      while (end < records.length && this.describerOf(records[end]!) === describer) end += 1;
      const some = records.slice(start, end);
      if (counting === undefined) yield* describer.of(some, (sent) => this.audit.records(sent));
      else yield* describer.count(some, counting.rows, counting.counts);
    }
  }

  /** Topics with the same schemas share a describer, so their interleaved records still go to a worker in one batch. */
  private describerOf(record: FoundRecord): RecordDescriber {
    const spec = record.topic === undefined ? this.begun.spec : this.begun.specOf(record.topic);
    const known = this.describers.get(spec);
    if (known !== undefined) return known;
    const { runner, trace } = this.call;
    const form = { ...this.form, filter: spec.filters[0]!, schemas: spec.schemas, registry: spec.registry };
    const describer = runner().recordDescriber(form, this.topicOf(record), trace.shard, trace.disconnected);
    return this.describers.getOrInsert(spec, describer);
  }

  /** Returns true if this bad record gets a `detail`. */
  private takeDetail(record: FoundRecord): boolean {
    const topic = this.topicOf(record);
    // A detail can quote a record that the filter of the group or the view would never deliver.
    if (this.request.group !== undefined || this.views.has(topic)) return false;
    if (this.detailsLeft <= 0 && this.detailed.has(topic)) return false;
    this.detailsLeft -= 1;
    this.detailed.add(topic);
    return true;
  }

  private topicOf(record: FoundRecord): string {
    return record.topic ?? this.request.source.topic!;
  }

  /** Topics differ in format, so each is judged by its own totals. */
  private *codecProblems(status: SearchStatus): Generator<Described, void, void> {
    if (this.begun.spec.filters[0]!.validate !== 'candidates') return;
    for (const { topic, totals } of status.topics ?? [{ topic: undefined, totals: status.totals }]) {
      const problem = this.doubted.has(topic) ? undefined : codecProblem(totals);
      if (problem === undefined) continue;
      this.doubted.add(topic);
      yield { ...(topic !== undefined && { topic }), problem };
    }
  }

  private statusLine(frame: SearchFrame<'progress' | 'end' | 'error'>): string {
    const { counting, request } = this;
    return `${counting === undefined ? JSON.stringify(frame) : textWithCounts(frame, counting.counts, request)}\n`;
  }
}
