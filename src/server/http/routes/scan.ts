/**
 * Handles `POST /v1/scan` and `POST /v1/scan/stream` (docs/contract/scan-protocol.md §1, §4).
 *
 * The functions below the routes are the steps of a request, in their order:
 * 1. `admitScan` takes an admission slot before any of the body is read, so a refused scan costs little.
 * 2. `prepareScan` chooses the form of the reply, which depends on the number of filters and pages in the body. Then it
 *    plans the scan and lists the scan's observers.
 * 3. `sendReply` runs the scan. The status line is sent only after the first slice, so an early error
 *    still gets an error status.
 */
import { refuse } from '../../../core/error-codes.js';
import { PAGES_DEFAULT } from '../../../core/limits/limits.js';
import type { StoredOffsetCheck } from '../../status/group-monitor.js';
import type { ScanQuery, ScanSlot } from '../../run/run-request.js';
import type { ScanObserver } from '../../run/scan-observer.js';
import type { PreparedScan } from '../../run/slice-driver.js';
import { ScanFrameSchema } from '../../../api/reply-frames.js';
import { PageSchema } from '../../../api/page.js';
import { RECORD_FRAMES_TYPE, RECORDS_TYPE } from '../../../api/record-types.js';
import { ScanRequestSchema, type ScanRequest } from '../../../api/scan-request.js';
import {
  Accept,
  acceptsAnyScanReply,
  CBOR_TYPE,
  CURL_ADVICE,
  type FormChoice,
  JSON_TYPE,
  MSGPACK_FRAMES_TYPE,
  MSGPACK_TYPE,
  NDJSON_TYPE,
  scanReplyForm,
  type ScanReplyForm,
  scanStreamForm,
} from '../accept.js';
import { ScanAudit } from '../audit/scan-audit.js';
import { scanAccess } from '../../../core/access/scan-access.js';
import { closeIfUnread, SinglePageSink, ScanStream } from '../reply-stream.js';
import { stackWithoutMessage } from '../log.js';
import { route, type Route, type RouteCall, type RouteGroup } from '../route.js';
import { callerOf, dropUnset, queryOf, waitOf } from '../scan-query.js';
import { ScanSummary } from '../scan-summary.js';
import { DELETIONS, OTHER_LANGUAGES, RECORD, REQUEST_ID, SATELLITES_POLICY, SCAN_EXAMPLE } from './openapi-examples.js';

/** All scans of one caller may share the records that were sampled for hints. */
const SHARED_SAMPLES = { sampleId: 'scans' };

/** The parts of the example replies. */
const HEAD = {
  request_id: REQUEST_ID,
  budgets: {
    count: 10,
    max_reply_bytes: 1048576,
    max_examined: 100000,
    max_examined_bytes: 67108864,
    deadline_ms: 10000,
    pages: 1,
    progress_ms: 1000,
  },
};
const COUNTS = { examined: 2, matched: 1, rejected: 1, unevaluated_count: 0, dropped: 0, examined_bytes: 60 };
const STOP = {
  id: 'satellites',
  stop: 'end_of_visible',
  next_scan_offset: 2,
  safe_ack_offset: 1,
  frontier: 1,
  continuation:
    'AQTKbUypatN1KtOU0NX_xq_ebk1U3owJn0986Jq8YZyPPsTZU_S8OTbchTlMsp1rPsckfTYfHRoTomJCy54sFDppT6MJuRoOmZysdxm6' +
    'hb6reWTDdGtjLl8WIJv3zrLkXmsAAAAAAAIAAAAAAAAAAQAAAAAgAAAAAAAAABdNuddaWy02RjFgSXUDPhTQomLIsQrOJCB_OPIh34Cr',
};
const PAGE = {
  v: 1,
  partition_id: 0,
  generation: '',
  policy: SATELLITES_POLICY,
  ...COUNTS,
  ...STOP,
  unevaluated: [],
  records: [{ offset: 0, timestamp: 0, payload: Buffer.from(RECORD.payload_text).toString('base64') }],
};

export const SCANS: RouteGroup = {
  name: 'Scans',
  description: 'Read a partition through one or more filters, or search a whole topic.',
  routes: [
    scanRoute(scanReplyForm, {
      id: 'scan',
      url: '/v1/scan',
      summary: 'Scan one partition',
      description:
        'Returns the matching records, how far the scan got and why it stopped. A page needs one filter and ' +
        '`pages` of 1. For any other scan, generated clients use `POST /v1/scan/stream`. Other callers get that ' +
        "route's stream here too, if `Accept` allows it, and always if `Accept` names its type.",
      // Don't list the stream types: a generated client would accept them, and read the first frame as an empty page.
      reply: {
        description: 'One page.',
        content: {
          [JSON_TYPE]: { schema: PageSchema, example: { ...HEAD, ...PAGE } },
          [MSGPACK_TYPE]: { schema: PageSchema },
          [RECORDS_TYPE]: { schema: PageSchema },
        },
      },
    }),
    scanRoute(scanStreamForm, {
      id: 'streamScan',
      url: '/v1/scan/stream',
      summary: 'Scan one partition, and stream the pages',
      description: 'Takes the same request as `POST /v1/scan`, with any number of filters and pages.',
      reply: {
        description: 'A stream of `ScanFrame`s, which is complete only if it ends with `end` or `error`.',
        content: {
          [NDJSON_TYPE]: {
            schema: ScanFrameSchema,
            isStream: true,
            examples: {
              begin: { value: { frame: 'begin', ...HEAD, filters: [{ id: PAGE.id, policy: PAGE.policy }] } },
              page: { value: { frame: 'page', ...PAGE } },
              end: { value: { frame: 'end', filters: [{ ...STOP, totals: { pages: 1, ...COUNTS } }] } },
            },
          },
          [MSGPACK_FRAMES_TYPE]: { schema: ScanFrameSchema, isStream: true },
          [RECORD_FRAMES_TYPE]: { schema: ScanFrameSchema, isStream: true },
        },
      },
    }),
  ],
};

function scanRoute(
  chooseForm: FormChoice,
  own: Pick<Route, 'id' | 'url' | 'summary' | 'description' | 'reply'>,
): Route {
  return route({
    ...own,
    method: 'POST',
    label: 'scan',
    access: ['scan', 'source:read'],
    countsAs: 'scan',
    query: 'ignored',
    body: ScanRequestSchema,
    examples: [
      SCAN_EXAMPLE,
      // These are streamed, because they have several pages or several filters.
      { ...SCAN_EXAMPLE, start: { offset: 0 }, count: 1, pages: 5, reply: 'offsets' },
      { ...SCAN_EXAMPLE, filters: [...SCAN_EXAMPLE.filters, { id: 'deleted', ...DELETIONS, start: { offset: 1 } }] },
      { ...SCAN_EXAMPLE, filters: OTHER_LANGUAGES.map((entry) => ({ id: entry.dialect, ...entry })) },
    ],
    before: (call) => admitScan(call, chooseForm),
    // Only `prepareScan` gets the body (up to 65 MiB), so that the body can be freed while the scan runs. For the same
    // reason this handler isn't async: an async function keeps its arguments until it ends.
    handle: ({ body, ...call }) => {
      const { slot } = call.trace;
      if (slot === null) return void call.reply.hijack();
      // Take over the slot. It must be released when the worker has stopped, not when the client disconnects.
      call.trace.slot = null;
      const cleanup: Cleanup = { slot };
      return sendReply(call, prepareScan(call, dropUnset(body), cleanup, chooseForm), cleanup);
    },
  });
}

/** What `sendReply` needs at the end of a request, even if `prepareScan` has failed halfway. */
interface Cleanup {
  slot: ScanSlot;
  checkStoredOffsets?: StoredOffsetCheck | undefined;
}

interface ReadyScan {
  readonly form: ScanReplyForm;
  readonly prepared: PreparedScan;
  readonly observers: readonly ScanObserver[];
}

async function admitScan({ request, reply, trace, runner }: RouteCall, chooseForm: FormChoice): Promise<void> {
  const accept = new Accept(request.headers.accept);
  if (!acceptsAnyScanReply(accept, chooseForm)) refuseAccept(accept);
  trace.slot = await runner().admit(trace.shard, trace.arrivedAtMs, trace.disconnected, trace.callerId);
  // The client disconnected while it was queued, so send no reply.
  if (trace.slot === null) reply.hijack();
}

async function prepareScan(
  call: RouteCall,
  body: ScanRequest,
  cleanup: Cleanup,
  chooseForm: FormChoice,
): Promise<ReadyScan> {
  const { request, trace, runner, groupMonitor, config, metrics } = call;
  const summary = (trace.scan = new ScanSummary(body, metrics, trace.shard));
  const audit = new ScanAudit(trace.audit, body, body.filters, body.sparse);
  const mayRead = scanAccess(trace, body);
  const accept = new Accept(request.headers.accept);
  const isSinglePage = body.sparse !== true && body.filters.length === 1 && Number(body.pages ?? PAGES_DEFAULT) === 1;
  const form = chooseForm(accept, isSinglePage) ?? refuseAccept(accept);
  const { encoding, framed } = form;
  const query = queryOf(body, { encoding, framed, wantsWarnings: true, wantsHints: SHARED_SAMPLES });
  let caller = callerOf(trace, mayRead);
  cleanup.checkStoredOffsets = groupMonitor?.createStoredOffsetCheck(query, trace.rights, createDryRun(call, cleanup));
  const wait = waitOf(body, Number(request.headers['content-length'] ?? config.http.json_body_max));
  if (wait !== undefined) {
    // A scan that waits for new records gives its slot back. Its deadline counts from when it asks for the next one.
    cleanup.slot = await runner().waits.wait(query, caller, cleanup.slot, wait, trace.disconnected);
    caller = { ...caller, arrivedAtMs: cleanup.slot.arrivedAtMs };
  }
  const prepared = await runner().prepare(query, caller, trace.disconnected);
  const { spec, deadlineAtMs } = prepared;
  summary.deadlineAtMs = deadlineAtMs;
  // The audit comes first. If the audit throws, the page is neither sent nor counted by the other observers.
  const observers = [audit.createObserver(spec), groupMonitor?.createObserver(query, spec, trace.rights), summary];
  return { form, prepared, observers: observers.filter((observer) => observer !== undefined) };
}

/** Returns a function that prepares a scan as this caller, only to see whether it is refused. */
function createDryRun({ trace, runner }: RouteCall, cleanup: Cleanup): (query: ScanQuery) => Promise<void> {
  return async (query) => {
    const { shard, rights, baseOfView, requestId, disconnected } = trace;
    const { arrivedAtMs } = cleanup.slot;
    await runner().prepare(query, { shard, arrivedAtMs, requestId, rights, baseOfView }, disconnected);
  };
}

async function sendReply(call: RouteCall, preparing: Promise<ReadyScan>, cleanup: Cleanup): Promise<void> {
  try {
    const scan = await preparing;
    await (scan.form.framed ? sendStream(call, scan) : sendSinglePage(call, scan));
  } catch (thrown) {
    await cleanup.checkStoredOffsets?.(thrown);
    throw thrown;
  } finally {
    call.trace.bodyMemory.release();
    cleanup.slot.release();
  }
}

async function sendSinglePage(
  { reply, trace, runner, config }: RouteCall,
  { form, prepared, observers }: ReadyScan,
): Promise<void> {
  const sink = new SinglePageSink(reply.raw);
  trace.outcome = await runner().scan(prepared, sink, trace.disconnected, observers);
  if (sink.body === undefined) return void reply.hijack();
  closeIfUnread(reply.raw, config.http.reply_timeout, () => trace.cut());
  // Fastify doesn't recognize bytes in shared memory, and would encode them as a JSON object.
  reply.serializer((bytes) => bytes);
  reply.type(form.type).send(Buffer.from(sink.body.buffer, sink.body.byteOffset, sink.body.byteLength));
}

async function sendStream(
  { reply, trace, runner, log, config }: RouteCall,
  { form, prepared, observers }: ReadyScan,
): Promise<void> {
  try {
    const sink = new ScanStream(reply.raw, form, trace.requestId);
    trace.outcome = await runner().scan(prepared, sink, trace.disconnected, observers);
    closeIfUnread(reply.raw, config.http.reply_timeout, () => trace.cut());
  } catch (thrown) {
    if (!reply.raw.headersSent) throw thrown;
    // An internal error after the headers were sent. The missing last frame tells the client that the stream was cut.
    log.error(
      { request_id: trace.requestId, route: trace.route, fault: stackWithoutMessage(thrown) },
      'internal fault',
    );
    trace.outcome = 'backend';
    reply.raw.destroy();
  }
  reply.hijack();
}

function refuseAccept(accept: Accept): never {
  const detail =
    (accept.names(CBOR_TYPE) ? 'Scans are not sent as CBOR. ' : '') +
    'The Accept header must allow application/x-ndjson or application/vnd.winnow.frames+msgpack. A scan ' +
    'with one filter and one page, and without `sparse`, can also return application/json or application/msgpack, at /v1/scan. ' +
    `With a generated client, call streamScan. ${CURL_ADVICE}`;
  refuse('invalid_request', detail, { status: 406 });
}
