/**
 * Handles `POST /v1/scan` (docs/contract/scan-protocol.md §1, §4).
 *
 * The order of the steps matters:
 * - The scan takes its admission slot before any of the body is read, so a refused scan costs little.
 * - The form of the reply is chosen next, because it depends on the number of filters and pages in the body.
 * - The status line is sent only after the first slice, so an early error still gets an error status.
 */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { shardOf } from '../../admission/shard.js';
import { Refusal } from '../../core/error-codes.js';
import { PAGES_DEFAULT } from '../../core/limits/limits.js';
import type { PreparedScan, ScanSlot } from '../../run/run-request.js';
import { checked } from '../../wire/check.js';
import { ScanRequestSchema } from '../../wire/scan-request.js';
import { Accept, acceptsAnyScanReply, scanReplyForm, type ScanReplyForm } from '../accept.js';
import type { AppOptions } from '../app-options.js';
import { cutWhenNotTaken, FrameStream, PageSink } from '../frame-stream.js';
import { faultPlace } from '../log.js';
import { scanRouteSchemas } from '../openapi.js';
import { notAcceptable } from '../problem-reply.js';
import { scanAccess } from '../auth/scan-access.js';

export function registerScanRoute(app: FastifyInstance, options: AppOptions): void {
  app.route({
    method: 'POST',
    url: '/v1/scan',
    config: { label: 'scan', access: ['scan', 'source:read'] },
    schema: scanRouteSchemas.scan,
    onRequest: (request, reply) => takeSlot(request, reply, options),
    handler: (request, reply) => scan(request, reply, options),
  });
}

async function takeSlot(request: FastifyRequest, reply: FastifyReply, { runner }: AppOptions): Promise<void> {
  const { trace } = request;
  trace.shard = shardOf(request.headers['winnow-shard']);
  if (!acceptsAnyScanReply(new Accept(request.headers.accept))) throw notAcceptableScan();
  trace.slot = await runner().admit(trace.shard, trace.arrivedAtMs, trace.gone);
  // The client disconnected while it was queued, so send no reply.
  if (trace.slot === null) reply.hijack();
}

async function scan(request: FastifyRequest, reply: FastifyReply, options: AppOptions): Promise<FastifyReply> {
  const { trace } = request;
  const { slot } = trace;
  if (slot === null) return reply.hijack();
  // Take over the slot. It must be released when the worker has stopped, not when the client disconnects.
  trace.slot = null;
  try {
    const { form, prepared } = await prepare(request, slot, options);
    if (form.framed) return await stream(request, reply, form, prepared, options);
    const keeper = new PageSink(reply.raw);
    trace.outcome = await options.runner().scan(prepared, keeper, trace.gone).catch(reported(prepared));
    if (keeper.body === undefined) return reply.hijack();
    cutWhenNotTaken(reply.raw, options.config.http.reply_timeout, () => trace.cut());
    // Fastify doesn't recognize bytes in shared memory, and would encode them as a JSON object.
    reply.serializer((bytes) => bytes);
    return reply.type(form.type).send(Buffer.from(keeper.body.buffer, keeper.body.byteOffset, keeper.body.byteLength));
  } finally {
    slot.release();
  }
}

/**
 * Validates and plans the scan. This is a separate function so that the body (up to 65 MiB) can be freed afterwards.
 */
async function prepare(
  request: FastifyRequest,
  slot: ScanSlot,
  { runner, groupMonitor }: AppOptions,
): Promise<{ form: ScanReplyForm; prepared: PreparedScan }> {
  const { trace } = request;
  const body = checked(ScanRequestSchema, request.body);
  const mayRead = scanAccess(trace, body);
  const form = scanReplyForm(
    new Accept(request.headers.accept),
    body.filters.length === 1 && Number(body.pages ?? PAGES_DEFAULT) === 1,
  );
  if (form === undefined) throw notAcceptableScan();
  const { encoding, framed } = form;
  const preparing = runner().prepare(
    {
      slot,
      request: body,
      requestId: trace.requestId,
      encoding,
      framed,
      mayRead,
      // Running a saved filter on your own records reveals its content, so it requires `filter:read`.
      checkOwner: (owner) => trace.permit(['filter:read'], owner),
    },
    trace.gone,
  );
  const prepared = await preparing.catch((thrown: unknown) => {
    groupMonitor?.refused(body, thrown);
    throw thrown;
  });
  request.body = undefined;
  return { form, prepared: groupMonitor?.watched(body, prepared) ?? prepared };
}

async function stream(
  request: FastifyRequest,
  reply: FastifyReply,
  form: ScanReplyForm,
  prepared: PreparedScan,
  { runner, log, config }: AppOptions,
): Promise<FastifyReply> {
  const { trace } = request;
  try {
    trace.outcome = await runner()
      .scan(prepared, new FrameStream(reply.raw, form.type), trace.gone)
      .catch(reported(prepared));
    cutWhenNotTaken(reply.raw, config.http.reply_timeout, () => trace.cut());
  } catch (thrown) {
    if (!reply.raw.headersSent) throw thrown;
    // An internal error after the headers were sent. The missing last frame tells the client that the stream was cut.
    log.error({ request_id: trace.requestId, route: trace.route, fault: faultPlace(thrown) }, 'internal fault');
    trace.outcome = 'backend';
    reply.raw.destroy();
  }
  return reply.hijack();
}

function reported({ onRefusal }: PreparedScan): (thrown: unknown) => never {
  return (thrown) => {
    if (thrown instanceof Refusal) onRefusal?.(thrown.problem);
    throw thrown;
  };
}

function notAcceptableScan(): Refusal {
  return new Refusal(
    notAcceptable(
      'The Accept header must allow application/x-ndjson or application/vnd.winnow.frames+msgpack. A scan ' +
        'with one filter and one page can also return application/json or application/msgpack.',
    ),
  );
}
