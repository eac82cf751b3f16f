/** Continuation tokens: golden text, tampering, key rotation and the order of checks (docs/contract/scan-protocol.md §1). */
import { createHmac } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import type { ErrorCode } from '../../src/core/error-codes.js';
import {
  type ContinuationBinding,
  NO_DIGEST,
  readContinuation,
  TOKEN_CHARACTERS,
  writeContinuation,
} from '../../src/api/continuation.js';

const OLD_KEY = Buffer.from('an old key of the house');
const NEW_KEY = Buffer.from('the new key of the house');
const BINDING: ContinuationBinding = {
  stream: 'ground',
  topic: 'telemetry',
  partitionId: 7,
  generation: 'g1',
  dialect: 1,
  digest: '42edfc6400ea7c7a63249a6b6063f0106c275691ace48bb20886d519e281b2d8',
  options: 'json,stop',
};

function codeOf(keys: readonly Uint8Array[], token: string, binding: ContinuationBinding): ErrorCode | 'accepted' {
  try {
    readContinuation(keys, token, binding, '/start/continue');
    return 'accepted';
  } catch (thrown) {
    return (thrown as { code: ErrorCode }).code;
  }
}

/** The token with one byte set, signed again with the right key. */
function forged(token: string, at: number, value: number): string {
  const bytes = Buffer.from(token, 'base64url');
  bytes[at] = value;
  createHmac('sha256', NEW_KEY)
    .update(bytes.subarray(0, -32))
    .digest()
    .copy(bytes, bytes.length - 32);
  return bytes.toString('base64url');
}

describe('a continuation', () => {
  test('has these bytes', () => {
    const token = writeContinuation(NEW_KEY, BINDING, {
      start: { at: 'offset', offset: 4711 },
      hint: { segment: 2, position: 65_600 },
    });
    expect(Buffer.from(token, 'base64url').toString('hex')).toMatchInlineSnapshot(
      `"010142edfc6400ea7c7a63249a6b6063f0106c275691ace48bb20886d519e281b2d809c91798ef2c91190ccfb732028d2bc4e7a5fe0cc819dbf0a02c9f9743c9fff01130922928feae7dda3eb6b68013ca514ac37a4d70abb459e66cfe332650c3a50700000000671200000000000001020000004000010000000000284f8d4130199907d7baa5d4b1a7dc22869f42dcfa4fdc130caec1827613fedf"`,
    );
  });

  test.each([
    { at: 'first' },
    { at: 'last' },
    { at: 'offset', offset: Number.MAX_SAFE_INTEGER },
    { at: 'timestamp', timestamp: '18446744073709551615' },
  ] as const)('carries the start %j', (start) => {
    const token = writeContinuation(NEW_KEY, BINDING, { start });
    expect(readContinuation([NEW_KEY], token, BINDING, '')).toEqual({ start });
  });

  test('carries a hint', () => {
    const hint = { segment: 3, position: 2 ** 40 };
    const token = writeContinuation(NEW_KEY, BINDING, { start: { at: 'offset', offset: 5 }, hint });
    expect(readContinuation([NEW_KEY], token, BINDING, '')).toEqual({ start: { at: 'offset', offset: 5 }, hint });
  });

  test('has the same length whatever the names, within 1,024 bytes', () => {
    const long = { ...BINDING, stream: 'é'.repeat(127), topic: 'x'.repeat(255), generation: 'y'.repeat(128) };
    const token = writeContinuation(NEW_KEY, long, { start: { at: 'offset', offset: 5 } });
    expect(token).toHaveLength(TOKEN_CHARACTERS);
    expect(TOKEN_CHARACTERS).toBeLessThanOrEqual(1024);
    expect(codeOf([NEW_KEY], token, long)).toBe('accepted');
  });

  test('is refused with any one character changed', () => {
    const token = writeContinuation(NEW_KEY, BINDING, { start: { at: 'offset', offset: 4711 } });
    for (let i = 0; i < token.length; i += 1) {
      const other = token[i] === 'A' ? 'B' : 'A';
      expect(codeOf([NEW_KEY], token.slice(0, i) + other + token.slice(i + 1), BINDING)).toBe('invalid_request');
    }
  });

  test('is refused with a bit flipped in any byte', () => {
    const bytes = Buffer.from(
      writeContinuation(NEW_KEY, BINDING, { start: { at: 'offset', offset: 4711 } }),
      'base64url',
    );
    for (let i = 0; i < bytes.length; i += 1) {
      const changed = Buffer.from(bytes);
      changed[i]! ^= 1 << (i % 8);
      expect(codeOf([NEW_KEY], changed.toString('base64url'), BINDING)).toBe('invalid_request');
    }
  });

  test('is refused in another spelling of the same bytes', () => {
    const token = writeContinuation(NEW_KEY, BINDING, { start: { at: 'offset', offset: 1 } });
    for (const text of [`${token}=`, `${token}\n`, ` ${token}`, token.slice(0, -4), '', 'AAAA']) {
      expect(codeOf([NEW_KEY], text, BINDING)).toBe('invalid_request');
    }
    const standard = Buffer.from(token, 'base64url').toString('base64');
    if (standard !== token) expect(codeOf([NEW_KEY], standard, BINDING)).toBe('invalid_request');
  });

  test('verifies under every configured key, and under no other', () => {
    const token = writeContinuation(OLD_KEY, BINDING, { start: { at: 'offset', offset: 1 } });
    expect(codeOf([NEW_KEY, OLD_KEY], token, BINDING)).toBe('accepted');
    expect(codeOf([NEW_KEY], token, BINDING)).toBe('invalid_request');
  });

  test('is checked in the order of the contract', () => {
    const token = writeContinuation(NEW_KEY, BINDING, { start: { at: 'offset', offset: 1 } });
    const other = {
      stream: 'x',
      topic: 'x',
      partitionId: 8,
      dialect: 2,
      digest: '00'.repeat(32),
      options: 'x',
      generation: 'x',
    } as const;
    const order = ['stream', 'topic', 'partitionId', 'dialect', 'digest', 'options', 'generation'] as const;
    const codes = order.map((_, from) => {
      const binding: ContinuationBinding = { ...BINDING };
      for (const name of order.slice(from)) Object.assign(binding, { [name]: other[name] });
      try {
        readContinuation([NEW_KEY], token, binding, '/start/continue');
        return 'accepted';
      } catch (thrown) {
        return (thrown as Error).message;
      }
    });
    expect(codes).toEqual([
      expect.stringContaining('another stream, not "x"'),
      expect.stringContaining('another topic, not "x"'),
      expect.stringContaining('another partition, not 8'),
      expect.stringContaining('a filter in another dialect'),
      expect.stringContaining('another filter: the digests differ'),
      expect.stringContaining('other options (codec, policies, schemas, net_compat or document)'),
      expect.stringContaining('another generation of the source, not "x"'),
    ]);
    const each = order.map((name) => codeOf([NEW_KEY], token, { ...BINDING, [name]: other[name] }));
    expect(each).toEqual([
      'invalid_request',
      'invalid_request',
      'invalid_request',
      'conflict',
      'conflict',
      'conflict',
      'source_changed',
    ]);
  });

  test('of another version is refused before anything else is looked at', () => {
    const token = writeContinuation(NEW_KEY, BINDING, { start: { at: 'offset', offset: 1 } });
    expect(() => readContinuation([NEW_KEY], forged(token, 0, 2), { ...BINDING, stream: 'x' }, '/f')).toThrow(
      /version/,
    );
  });
});

describe('a continuation of what the catalog holds', () => {
  const GROUP = { group_id: 5, policy_generation: 4 };
  const HELD: ContinuationBinding = { ...BINDING, resolved: { revision: { filter_id: 7, revision: 3 }, group: GROUP } };
  const FREE: ContinuationBinding = {
    ...BINDING,
    dialect: 0,
    digest: NO_DIGEST,
    options: '',
    resolved: { group: GROUP },
  };
  const token = (binding: ContinuationBinding) =>
    writeContinuation(NEW_KEY, binding, {
      start: { at: 'offset', offset: 4711 },
      hint: { segment: 2, position: 65_600 },
    });

  test('has these bytes', () => {
    expect(Buffer.from(token(HELD), 'base64url').toString('hex')).toMatchInlineSnapshot(
      `"020142edfc6400ea7c7a63249a6b6063f0106c275691ace48bb20886d519e281b2d809c91798ef2c91190ccfb732028d2bc4e7a5fe0cc819dbf0a02c9f9743c9fff01130922928feae7dda3eb6b68013ca514ac37a4d70abb459e66cfe332650c3a5070000000067120000000000000302000000400001000000000007000000030000000500000000000000040000000000000015e86a31ba52c89d67704eb4770712b136d887bbe8546759c98fead2217833a2"`,
    );
    expect(Buffer.from(token(FREE), 'base64url').toString('hex')).toMatchInlineSnapshot(
      `"02000000000000000000000000000000000000000000000000000000000000000000d8506ecfa58d1251a5f77e5ecc048b14e7a5fe0cc819dbf0a02c9f9743c9fff01130922928feae7dda3eb6b68013ca514ac37a4d70abb459e66cfe332650c3a5070000000067120000000000000302000000400001000000000000000000000000000500000000000000040000000000000032f68247283a13c786aad64e657414c76427fb90624b3deee91008673065c2b8"`,
    );
  });

  test('has one length and goes on at its hint', () => {
    for (const binding of [HELD, FREE]) {
      expect(token(binding)).toHaveLength(240);
      expect(readContinuation([NEW_KEY], token(binding), binding, '')).toEqual({
        start: { at: 'offset', offset: 4711 },
        hint: { segment: 2, position: 65_600 },
      });
    }
  });

  test.each<[string, ErrorCode, Partial<ContinuationBinding>]>([
    ['nothing of the catalog', 'conflict', { resolved: undefined as never }],
    ['no group', 'conflict', { resolved: { revision: { filter_id: 7, revision: 3 } } }],
    ['another group', 'conflict', { resolved: { ...HELD.resolved!, group: { ...GROUP, group_id: 6 } } }],
    ['another policy', 'conflict', { resolved: { ...HELD.resolved!, group: { ...GROUP, policy_generation: 5 } } }],
    ['no filter', 'conflict', { ...FREE }],
    [
      'another source generation',
      'source_changed',
      { generation: 'g2', resolved: { group: { ...GROUP, group_id: 6 } } },
    ],
    ['another topic', 'invalid_request', { topic: 'other', resolved: undefined as never }],
  ])('is refused for %s: %s', (_, code, more) => {
    expect(codeOf([NEW_KEY], token(HELD), { ...HELD, ...more })).toBe(code);
  });

  test.each([
    { filter_id: 7, revision: 4 },
    { filter_id: 8, revision: 3 },
  ])('is refused for %j, unless its group has moved there within one generation', (revision) => {
    const alone = token({ ...BINDING, resolved: { revision: HELD.resolved!.revision! } });
    expect(codeOf([NEW_KEY], alone, { ...BINDING, resolved: { revision } })).toBe('conflict');
    const moved = { ...BINDING, resolved: { revision, group: GROUP } };
    expect(readContinuation([NEW_KEY], token(HELD), moved, '')).toMatchObject({ start: { offset: 4711 } });
  });

  test('is none that an earlier version wrote, nor the other way round', () => {
    expect(codeOf([NEW_KEY], token(BINDING), HELD)).toBe('conflict');
    expect(codeOf([NEW_KEY], forged(token(HELD), 0, 1), BINDING)).toBe('invalid_request');
    expect(codeOf([NEW_KEY], forged(token(BINDING), 0, 2), HELD)).toBe('invalid_request');
    expect(codeOf([NEW_KEY], forged(token(HELD), 0, 3), HELD)).toBe('invalid_request');
    expect(codeOf([NEW_KEY], forged(token(HELD), 0, 4), HELD)).toBe('invalid_request');
  });
});

describe('a continuation in a log that has an identity', () => {
  const HELD: ContinuationBinding = { ...BINDING, resolved: { revision: { filter_id: 7, revision: 3 } } };
  const start = { at: 'offset', offset: 4711 } as const;

  test('has these bytes', () => {
    const token = writeContinuation(NEW_KEY, HELD, { start, logIdentity: 'kafka=topic' });
    expect(Buffer.from(token, 'base64url').toString('hex')).toMatchInlineSnapshot(
      `"030142edfc6400ea7c7a63249a6b6063f0106c275691ace48bb20886d519e281b2d809c91798ef2c91190ccfb732028d2bc4e7a5fe0cc819dbf0a02c9f9743c9fff01130922928feae7dda3eb6b68013ca514ac37a4d70abb459e66cfe332650c3a507000000006712000000000000040000000000000000000000000700000003000000000000000000000000000000000000000b6b61666b613d746f706963905871fed1f04ad6fce3e34434ea7c64d3896bf5e72c1e51d021da059ca79e16"`,
    );
  });

  test.each([1, 2, 3, 22, 127, 128])(
    'carries an identity of %d bytes, by whomever the filter is resolved',
    (length) => {
      const logIdentity = 'k'.repeat(length);
      for (const binding of [BINDING, HELD]) {
        const token = writeContinuation(NEW_KEY, binding, { start, logIdentity });
        expect(token.length % 4).toBe(0);
        expect(token.length).toBeLessThanOrEqual(416);
        expect(readContinuation([NEW_KEY], token, binding, '')).toEqual({ start, logIdentity });
        expect(codeOf([NEW_KEY], token, binding === HELD ? BINDING : HELD)).toBe('conflict');
      }
    },
  );

  test('is no longer than before where the log has none', () => {
    expect(writeContinuation(NEW_KEY, BINDING, { start, logIdentity: undefined })).toHaveLength(TOKEN_CHARACTERS);
    expect(writeContinuation(NEW_KEY, HELD, { start, logIdentity: undefined })).toHaveLength(240);
  });
});
