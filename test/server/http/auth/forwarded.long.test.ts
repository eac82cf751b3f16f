/** A service without keys isn't opened to everybody by a proxy in front of it. */
import { afterAll, expect, it } from 'vitest';
import { ask, serviceWith, stopServices } from '../../../support/http-service.js';

afterAll(stopServices);

const keyless = await serviceWith({});
const anonymous = await serviceWith({ WINNOW_AUTH_ALLOW_ANONYMOUS: 'true' });

it.each([
  ['forwarded', 'for=192.0.2.7'],
  ['via', '1.1 gateway'],
  ['x-forwarded-for', '127.0.0.1'],
  ['x-forwarded-for', ''],
  ['x-forwarded-host', 'winnow.example'],
  ['x-forwarded-proto', 'https'],
  ['x-real-ip', '192.0.2.7'],
])('a request with %s: %j needs auth.allow_anonymous, unless it is a health check', async (name, value) => {
  const statusesOf = (service: typeof keyless): Promise<number[]> =>
    Promise.all(
      ['/v1/me', '/metrics', '/livez', '/readyz'].map(
        async (path) => (await ask(service, { method: 'GET', path, headers: { [name]: value } })).status,
      ),
    );
  expect(await statusesOf(keyless)).toEqual([403, 403, 200, 200]);
  expect(await statusesOf(anonymous)).toEqual([200, 200, 200, 200]);
});
