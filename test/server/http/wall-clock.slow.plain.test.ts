/** The system's clock is corrected while the service runs: tokens follow it, and deadlines don't. */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { SignJWT } from 'jose';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { newCatalog } from '../../support/catalog/catalog.js';
import { ask, framesOfText, open, serviceWith, stopServices, type TestService } from '../../support/http-service.js';

const SECRET = 'a-secret-of-at-least-thirty-two-bytes';
const GROUP = '/v1/groups/s/t/g';
const HOUR_MS = 3_600_000;
const RECORDS = 500;

let service: TestService;
let remove: () => Promise<void>;

beforeAll(async () => {
  const opened = await newCatalog();
  remove = opened.remove;
  service = await serviceWith(
    {
      WINNOW_AUTH_JWT_ALGORITHM: 'HS256',
      WINNOW_AUTH_JWT_KEY: SECRET,
      WINNOW_AUTH_JWT_ISSUER: 'issuer',
      WINNOW_AUTH_JWT_AUDIENCE: 'winnow',
      WINNOW_SLICE_RECORDS_MAX: '1',
    },
    { catalog: opened.catalog },
  );
  await ask(service, { method: 'PUT', path: GROUP, headers: { authorization: await bearer(-1, 1) } });
});
afterEach(() => vi.useRealTimers());
afterAll(async () => {
  await stopServices();
  await remove();
});

function inHours(hours: number): Date {
  return new Date(Date.now() + hours * HOUR_MS);
}

/** A token that is valid between two times, given in hours from now. */
async function bearer(from: number, until: number): Promise<string> {
  const grants = ['filter:admin', 'source:read'].map((action) => ({ action, resource: 's/t/g' }));
  const token = await new SignJWT({ iss: 'issuer', aud: 'winnow', grants })
    .setProtectedHeader({ alg: 'HS256' })
    .setNotBefore(inHours(from))
    .setExpirationTime(inHours(until))
    .sign(Buffer.from(SECRET));
  return `Bearer ${token}`;
}

async function statusWith(authorization: string): Promise<number> {
  return (await ask(service, { method: 'GET', path: GROUP, headers: { authorization } })).status;
}

/** Returns the frames of a group's scan during which the clock steps by `hours`. */
async function scanAcrossStep(authorization: string, hours: number): Promise<ReturnType<typeof framesOfText>> {
  const request = open(service, { headers: { authorization, accept: 'application/x-ndjson' } });
  request.end(
    JSON.stringify({
      v: 1,
      source: { stream: 's', topic: 't' },
      partition_id: 0,
      segments: [{ format: 'ndjson', bytes: btoa('{}\n'.repeat(RECORDS)) }],
      filters: [{ id: 'f', group: 'g' }],
      pages: 0,
      count: 10,
      reply: 'offsets',
    }),
  );
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  vi.setSystemTime(inHours(hours));
  return framesOfText(await text(response));
}

describe.each([2, -2])('with a step of %i hours', (hours) => {
  it('a token is judged by the new time', async () => {
    const earlier = await bearer(-1, 1);
    expect(await statusWith(earlier)).toBe(200);
    vi.setSystemTime(inHours(hours));
    expect(await statusWith(earlier)).toBe(401);
    expect(await statusWith(await bearer(-1, 1))).toBe(200);
    expect(await statusWith(await bearer(-3, -1))).toBe(401);
    expect(await statusWith(await bearer(1, 3))).toBe(401);
  });

  it('a running scan whose token stays valid reads every record', async () => {
    const frames = await scanAcrossStep(await bearer(-3, 3), hours);
    expect(frames.flatMap((frame) => frame['offsets'] ?? [])).toHaveLength(RECORDS);
  });
});

it('a running scan ends when the clock steps past the end of its token', async () => {
  const frames = await scanAcrossStep(await bearer(-1, 1), 2);
  expect(frames.at(-1)).toMatchObject({ frame: 'error', problem: { code: 'forbidden' } });
});
