/**
 * Stands for a broker that filters nothing. It answers `{"file": NAME, "position": N}` with the whole frames from there
 * on, as they are stored in the folder `TOPIC_FOLDER`. It starts and stops like `winnow serve`.
 */
import { closeSync, openSync, readSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { basename, join } from 'node:path';
import { json } from 'node:stream/consumers';
import { FRAME_HEADER_BYTES, frameEndOf } from './partitions.js';

/** About 1,000 records. */
const PAGE_BYTES = 790_000;

const sparePages: Buffer[] = [];

const server = createServer(async (request, reply) => {
  const { file, position } = (await json(request)) as { file: string; position: number };
  const page = sparePages.pop() ?? Buffer.alloc(PAGE_BYTES);
  const descriptor = openSync(join(process.env['TOPIC_FOLDER']!, basename(file)), 'r');
  const length = readSync(descriptor, page, 0, PAGE_BYTES, position);
  closeSync(descriptor);
  let end = 0;
  while (end + FRAME_HEADER_BYTES <= length && frameEndOf(page, end) <= length) end = frameEndOf(page, end);
  reply.setHeader('content-length', end).end(page.subarray(0, end), () => sparePages.push(page));
});
process.once('SIGTERM', () => process.exit(0));
server.listen(0, '127.0.0.1', () => {
  const { port } = server.address() as AddressInfo;
  console.log(JSON.stringify({ msg: 'listening', address: `http://127.0.0.1:${port}` }));
});
