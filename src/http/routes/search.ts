/**
 * Handles `POST /v1/search` (docs/contract/search.md).
 *
 * Invariants:
 * - A search counts as open from its headers until its reply has closed. That bounds what slow readers hold.
 * - The status line is sent with the `begin` frame, so a refusal before it is an HTTP status.
 * - The next event is asked for only when the reader has taken what was written.
 */
import { budgetCaps } from '../../config/load.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { DEADLINE_MS_DEFAULT, PROGRESS_MS_DEFAULT } from '../../core/limits/limits.js';
import { refuseClientGone } from '../../run/acquire.js';
import type { RecordDescriber, Described } from '../../run/record-describer.js';
import type { SearchBegin, SearchEvent, SearchQuery } from '../../search/query.js';
import { search } from '../../search/search.js';
import { problemDocument } from '../../wire/problem.js';
import {
  SEARCH_FRAMES,
  type SearchFrame,
  type SearchRequest,
  SearchRequestSchema,
  VALUE_BYTES_DEFAULT,
} from '../../wire/browse/search.js';
import { CATALOG_MEMBERS, FILTER_MEMBERS } from '../../wire/scan-request.js';
import { Accept, NDJSON_TYPE } from '../accept.js';
import { topicAccess } from '../../core/access/scan-access.js';
import { cutWhenNotTaken, ReplyStream } from '../reply-stream.js';
import { faultPlace } from '../log.js';
import { type RouteCall, route } from '../route.js';
import { namedView } from './named-view.js';
import { SATELLITES } from './openapi-examples.js';
import { codecProblem, heldBackMember, inRequest, lastFrame, partitionsOf, progressFrame } from './search-reply.js';
import { timeWarnings, unreadProblems } from './search-reply.js';
import { withWarnings } from './warnings.js';

/** The bad records of one reply that get a `detail`. Each costs a task, and a wrong codec makes every record bad. */
const DETAILS_MAX = 20;

/**
 * A reader that takes nothing for so many times `http.reply_timeout` loses its search. It is long, because a slow
 * reader seems to take nothing until it has emptied the sockets' buffers, which hold megabytes.
 */
const STALLED_TIMEOUTS = 20;

const FILTER_NAMES = new Set(Object.keys({ ...FILTER_MEMBERS, ...CATALOG_MEMBERS }));

const RECORD_FRAME = { frame: 'record', partition: 0, offset: 0, timestamp: 0, payload: { table: 'satellites' } };

export const SEARCH = route({
  id: 'search',
  method: 'POST',
  url: '/v1/search',
  label: 'search',
  access: ['scan', 'source:read'],
  summary: 'Search all partitions of a topic',
  description: 'Returns the matching records decoded, oldest or newest first, and says how far it read.',
  body: SearchRequestSchema,
  examples: [
    { source: { stream: 'fleet', topic: 'changes' }, store: 'data', ...SATELLITES, order: 'newest', limit: 20 },
  ],
  reply: {
    description: 'A stream of frames, which is complete only if it ends with `end` or `error`.',
    content: { [NDJSON_TYPE]: { schema: SEARCH_FRAMES, example: RECORD_FRAME } },
  },
  before: ({ request, trace, runner }) => {
    if (new Accept(request.headers.accept).qualityOf(NDJSON_TYPE) === 0)
      refuse('invalid_request', `The Accept header must allow ${NDJSON_TYPE}.`, { status: 406 });
    // The reply may have closed while a token was checked. Nothing would release the slot then.
    if (trace.gone.aborted) refuseClientGone();
    trace.slot = runner().openSearch(trace);
  },
  handle: async ({ body, ...call }) => {
    const { reply, trace, runner, log, config } = call;
    const stream = new ReplyStream(reply.raw, NDJSON_TYPE);
    const restart = cutWhenNotTaken(reply.raw, config.http.reply_timeout * STALLED_TIMEOUTS, () => trace.cut());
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
      log.error({ request_id: trace.requestId, route: trace.route, fault: faultPlace(thrown) }, 'internal fault');
      reply.raw.destroy();
    }
    reply.hijack();
  },
});

class SearchReply {
  private readonly call: RouteCall;
  private readonly request: SearchRequest;
  private readonly budgets: SearchFrame<'begin'>['budgets'];
  private records!: RecordDescriber;
  private detailsLeft: number;
  private watchesCodec = false;
  private progressDueAtMs = -Infinity;

  constructor(call: RouteCall, request: SearchRequest) {
    const caps = budgetCaps(call.config);
    const lowered = (name: keyof typeof this.budgets, byDefault = Infinity): number =>
      Math.min(Number(request[name] ?? byDefault), caps[name]);
    const hasDeadline = request.follow !== true || request.deadline_ms !== undefined;
    this.call = call;
    this.request = request;
    this.budgets = {
      max_examined: lowered('max_examined'),
      max_examined_bytes: lowered('max_examined_bytes'),
      ...(hasDeadline && { deadline_ms: lowered('deadline_ms', DEADLINE_MS_DEFAULT) }),
    };
    // A detail can quote a record that the group's filter would never deliver.
    this.detailsLeft = request.group === undefined ? DETAILS_MAX : 0;
  }

  async *lines(): AsyncGenerator<string, void, void> {
    const { runner, trace } = this.call;
    for await (const event of search(runner(), await this.query(), trace, trace.gone)) {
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

  private get log(): SearchQuery['log'] {
    const { store, broker, isolation, partitions } = this.request;
    const { topic = refuse('invalid_request', 'Name a topic in `source.topic`.', { field: '/source/topic' }) } =
      this.request.source;
    const source = { ...this.request.source, topic };
    return { source, partitions, ...(store && { store }), ...(broker && { broker }), ...(isolation && { isolation }) };
  }

  /** Throws `forbidden` unless the caller may ask it. */
  private async query(): Promise<SearchQuery> {
    const { request, budgets, log } = this;
    const { trace } = this.call;
    const { schemas, order, offsets, follow, limit } = request;
    const mayScan = topicAccess(trace, log, request.group);
    // A histogram counts rejected records, so a group's grants are not enough.
    const mayPreview = request.histogram === true && request.group !== undefined ? topicAccess(trace, log) : () => true;
    const view = await namedView(this.call, { ...request, ...log });
    if (view !== undefined) this.detailsLeft = 0;
    return {
      log: { ...log, view: view?.log },
      filter: {
        // A saved filter runs as it was saved.
        ...((request.group ?? request.revision) === undefined && { validate: 'candidates' }),
        ...Object.fromEntries(Object.entries(request).filter(([name]) => FILTER_NAMES.has(name))),
      },
      ...(schemas && { schemas }),
      order,
      offsets,
      follow,
      limit,
      sinceUs: request.since?.timestamp,
      untilUs: request.until?.timestamp,
      readsToEnd: request.read_to_end,
      budgets: { examined: budgets.max_examined, bytes: budgets.max_examined_bytes, deadlineMs: budgets.deadline_ms },
      continuation: request.continuation,
      wantsHistogram: request.histogram,
      mayRead: () => mayScan() && mayPreview() && view?.mayRead() !== false,
      checkOwner: (owner) => trace.permit(['filter:read'], owner),
    };
  }

  private async *framesOf(event: SearchEvent): AsyncGenerator<SearchFrame | Described, void, void> {
    const { trace, clock } = this.call;
    const ofCodec = this.watchesCodec && 'totals' in event ? codecProblem(event) : undefined;
    if (ofCodec !== undefined) {
      this.watchesCodec = false;
      yield { problem: ofCodec };
    }
    switch (event.kind) {
      case 'begin':
        return yield await this.begin(event);
      case 'records':
        return yield* this.records.of(event.records);
      case 'progress':
        // Fewer than a terminal shows, because a frame's continuation and histogram can have many kilobytes.
        if (clock.nowMs() < this.progressDueAtMs) return;
        this.progressDueAtMs = clock.nowMs() + PROGRESS_MS_DEFAULT;
        return yield progressFrame(event, event.continuation());
      case 'problem': {
        const { kind: _kind, ...problem } = event;
        if ('problem' in problem) return yield { ...problem, problem: inRequest(problem.problem) };
        if ('deleted' in problem) return yield { frame: 'problem', ...problem };
        const { record, ...place } = problem;
        if (record === undefined || this.detailsLeft === 0) return yield { frame: 'problem', ...place };
        this.detailsLeft -= 1;
        return yield* this.records.of([record]);
      }
      case 'end': {
        const last = lastFrame(event, trace.requestId);
        if (last.frame === 'error') trace.outcome = last.problem.code;
        yield* unreadProblems(event, trace.requestId);
        return yield last;
      }
    }
  }

  private async begin({ spec, policy, ranges, heldBack }: SearchBegin): Promise<SearchFrame<'begin'>> {
    const { request, budgets, call } = this;
    const { requestId } = call.trace;
    const { max_value_bytes: valueBytesMax = VALUE_BYTES_DEFAULT, raw = false, json_as_text: isText = false } = request;
    const form = { filter: spec.filters[0]!, schemas: spec.schemas, valueBytesMax, hasRaw: raw, isText };
    this.records = call.runner().recordDescriber(form, this.log.source.topic, call.trace.shard, call.trace.gone);
    this.watchesCodec = form.filter.validate === 'candidates';
    const partitions = partitionsOf(ranges, requestId);
    const frame = {
      frame: 'begin',
      request_id: requestId,
      budgets,
      policy,
      partitions,
      ...heldBackMember({ heldBack }),
      ...timeWarnings(request),
    } as const;
    // As in a scan, a group's readers learn nothing about its filter, and going on costs nothing.
    const isWarned = (request.group ?? request.revision ?? request.continuation) === undefined;
    return isWarned ? withWarnings(call, frame, request, request.source) : frame;
  }
}
