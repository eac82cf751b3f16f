/** MSK's tokens, compared with those of AWS's own signer. */
import { generateAuthTokenFromCredentialsProvider } from 'aws-msk-iam-sasl-signer-js';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { mskToken } from '../../../src/connectors/aws/sign.js';

const NOW = new Date('2026-03-01T23:59:59Z');
const KEYS = { accessKeyId: 'AKIDMADEUP', secretAccessKey: 'made/up+secret' };

beforeEach(() => void vi.useFakeTimers({ now: NOW, toFake: ['Date'] }));
afterEach(() => void vi.useRealTimers());

/** The members stay encoded, so that their escapes are compared too. */
function partsOf(token: string): string[] {
  const parts = Buffer.from(token, 'base64url').toString().split(/[?&]/);
  return parts.filter((part) => !part.startsWith('User-Agent=')).toSorted();
}

it.each([
  ['static keys', 'eu-west-1', KEYS],
  ['China', 'cn-north-1', KEYS],
  ['a session token', 'us-east-1', { ...KEYS, sessionToken: 'IQoJb3//+abc==' }],
  ['odd characters', 'us-east-1', { ...KEYS, secretAccessKey: 'µ %', sessionToken: `a b+&=%20*!'()"#?µ` }],
  ['keys that end soon', 'eu-west-1', { ...KEYS, expiration: new Date(NOW.getTime() + 120_000) }],
  ['keys that end late', 'eu-west-1', { ...KEYS, expiration: new Date(NOW.getTime() + 3_600_000) }],
])("a token equals that of AWS's signer for %s", async (_, region, keys) => {
  const theirs = await generateAuthTokenFromCredentialsProvider({ region, awsCredentialsProvider: async () => keys });
  const ours = await mskToken(region, keys);
  expect(ours).toMatch(/^[\w-]+$/);
  expect(partsOf(ours)).toEqual(partsOf(theirs.token));
});
