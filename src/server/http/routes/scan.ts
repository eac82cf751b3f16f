/**
 * Handles `POST /v1/scan` and `POST /v1/scan/stream` (docs/contract/scan-protocol.md §1, §4).
 *
 * The order of the steps matters:
 * - The scan takes its admission slot before any of the body is read, so a refused scan costs little.
 * - The form of the reply is chosen next, because it depends on the number of filters and pages in the body.
 * - The status line is sent only after the first slice, so an early error still gets an error status.
 */
import { Refusal, refuse } from '../../../core/error-codes.js';
import { PAGES_DEFAULT } from '../../../core/limits/limits.js';
import type { RefusalListener } from '../../status/group-monitor.js';
import type { PreparedScan, RunRequest, ScanQuery, ScanSlot } from '../../run/run-request.js';
import { ScanFrameSchema } from '../../../api/reply-frames.js';
import { PageSchema } from '../../../api/page.js';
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
import { permitUnnamed } from '../../../core/access/caller.js';
import { scanAccess } from '../../../core/access/scan-access.js';
import { cutWhenNotTaken, SinglePageSink, ScanStream } from '../reply-stream.js';
import { faultPlace } from '../log.js';
import { route, type Route, type RouteCall, type RouteGroup } from '../route.js';
import { dropUnset, queryOf, waitOf } from '../scan-query.js';
import { ScanSummary } from '../scan-summary.js';
import { DELETIONS, OTHER_LANGUAGES, RECORD, REQUEST_ID, SATELLITES_POLICY, SCAN_EXAMPLE } from './openapi-examples.js';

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
      // No stream is listed. A generated client would ask for it, and take its first frame for an empty page.
      reply: {
        description: 'One page.',
        content: {
          [JSON_TYPE]: { schema: PageSchema, example: { ...HEAD, ...PAGE } },
          [MSGPACK_TYPE]: { schema: PageSchema },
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
        },
      },
    }),
  ],
};

function scanRoute(formOf: FormChoice, own: Pick<Route, 'id' | 'url' | 'summary' | 'description' | 'reply'>): Route {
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
    before: (call) => takeSlot(call, formOf),
    // Only `prepare` gets the body (up to 65 MiB), so that it can be freed while the scan runs.
    handle: ({ body, ...call }) => {
      const { slot } = call.trace;
      if (slot === null) return void call.reply.hijack();
      // Take over the slot. It must be released when the worker has stopped, not when the client disconnects.
      call.trace.slot = null;
      const held: Held = { slot };
      return prepare(call, dropUnset(body), held, formOf)
        .then(({ form, prepared }) => (form.framed ? stream : sendPage)(call, form, prepared))
        .catch(async (thrown: unknown) => {
          await held.onRefusal?.(thrown);
          throw thrown;
        })
        .finally(() => {
          call.trace.bodyMemory.release();
          held.slot.release();
        });
    },
  });
}

/** What a scan keeps until its end. */
interface Held {
  slot: ScanSlot;
  onRefusal?: RefusalListener | undefined;
}

async function takeSlot({ request, reply, trace, runner }: RouteCall, formOf: FormChoice): Promise<void> {
  const accept = new Accept(request.headers.accept);
  if (!acceptsAnyScanReply(accept, formOf)) refuseAccept(accept);
  trace.slot = await runner().admit(trace.shard, trace.arrivedAtMs, trace.disconnected, trace.callerId);
  // The client disconnected while it was queued, so send no reply.
  if (trace.slot === null) reply.hijack();
}

/** A scan that waits for records gives its slot back, and puts a new one into `held` afterwards. */
async function prepare(
  call: RouteCall,
  body: ScanRequest,
  held: Held,
  formOf: FormChoice,
): Promise<{ form: ScanReplyForm; prepared: PreparedScan }> {
  const { request, trace, runner, groupMonitor, config, metrics } = call;
  const summary = (trace.scan = new ScanSummary(body, metrics, trace.shard));
  const audit = new ScanAudit(trace.audit, body, body.filters, body.sparse);
  const mayRead = scanAccess(trace, body);
  const accept = new Accept(request.headers.accept);
  const isSinglePage = body.sparse !== true && body.filters.length === 1 && Number(body.pages ?? PAGES_DEFAULT) === 1;
  const form = formOf(accept, isSinglePage) ?? refuseAccept(accept);
  const { encoding, framed } = form;
  const query = queryOf(body);
  const run: RunRequest = {
    slot: held.slot,
    rights: trace.rights,
    baseOfView: trace.baseOfView,
    query,
    bodyMemory: trace.bodyMemory,
    bodyBudget: trace.bodyBudget,
    requestId: trace.requestId,
    encoding,
    framed,
    mayRead,
    wantsWarnings: true,
    wantsHints: { sampleId: 'scans' },
    // Running a saved filter on your own records reveals its content, so it requires `filter:read`.
    checkOwner: (owner) => permitUnnamed(trace.permit, ['filter:read'], owner),
  };
  held.onRefusal = groupMonitor?.refusalListener(query, trace.rights, preparerFor(call, held));
  const wait = waitOf(body, Number(request.headers['content-length'] ?? config.http.json_body_max));
  if (wait !== undefined) held.slot = await runner().waits.wait(run, wait, trace.disconnected);
  const prepared = audit.watched(await runner().prepare({ ...run, slot: held.slot }, trace.disconnected));
  return { form, prepared: summary.watched(groupMonitor?.monitored(query, prepared, trace.rights) ?? prepared) };
}

/** Returns a function that prepares a scan as this caller, only to see whether it is refused. */
function preparerFor({ trace, runner }: RouteCall, held: Held): (query: ScanQuery) => Promise<void> {
  return async (query) => {
    const { rights, baseOfView, requestId, disconnected } = trace;
    const run = { slot: held.slot, rights, baseOfView, requestId, query, encoding: 'plain', framed: true } as const;
    await runner().prepare(run, disconnected);
  };
}

async function sendPage(
  { reply, trace, runner, config }: RouteCall,
  { type }: ScanReplyForm,
  prepared: PreparedScan,
): Promise<void> {
  const sink = new SinglePageSink(reply.raw);
  trace.outcome = await runner().scan(prepared, sink, trace.disconnected).catch(reported(prepared));
  if (sink.body === undefined) return void reply.hijack();
  cutWhenNotTaken(reply.raw, config.http.reply_timeout, () => trace.cut());
  // Fastify doesn't recognize bytes in shared memory, and would encode them as a JSON object.
  reply.serializer((bytes) => bytes);
  reply.type(type).send(Buffer.from(sink.body.buffer, sink.body.byteOffset, sink.body.byteLength));
}

async function stream(
  { reply, trace, runner, log, config }: RouteCall,
  form: ScanReplyForm,
  prepared: PreparedScan,
): Promise<void> {
  try {
    trace.outcome = await runner()
      .scan(prepared, new ScanStream(reply.raw, form, trace.requestId), trace.disconnected)
      .catch(reported(prepared));
    cutWhenNotTaken(reply.raw, config.http.reply_timeout, () => trace.cut());
  } catch (thrown) {
    if (!reply.raw.headersSent) throw thrown;
    // An internal error after the headers were sent. The missing last frame tells the client that the stream was cut.
    log.error({ request_id: trace.requestId, route: trace.route, fault: faultPlace(thrown) }, 'internal fault');
    trace.outcome = 'backend';
    reply.raw.destroy();
  }
  reply.hijack();
}

function reported({ onRefusal }: PreparedScan): (thrown: unknown) => never {
  return (thrown) => {
    if (thrown instanceof Refusal) onRefusal?.(thrown.problem);
    throw thrown;
  };
}

function refuseAccept(accept: Accept): never {
  const detail =
    (accept.names(CBOR_TYPE) ? 'Scans are not sent as CBOR. ' : '') +
    'The Accept header must allow application/x-ndjson or application/vnd.winnow.frames+msgpack. A scan ' +
    'with one filter and one page, and without `sparse`, can also return application/json or application/msgpack, at /v1/scan. ' +
    `With a generated client, call streamScan. ${CURL_ADVICE}`;
  refuse('invalid_request', detail, { status: 406 });
}
