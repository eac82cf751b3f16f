/**
 * When a `google.protobuf.Any` is unpacked, and when it is left to the kernel
 * (docs/contract/typed-values.md "Protobuf's Any").
 */
import { describe, expect, it, vi } from 'vitest';
import { Adapter } from '../../../src/engine/codec/adapter.js';
import { decodeUnpacked } from '../../../src/engine/codec/protobuf/any.js';
import { compileProtoText } from '../../../src/engine/codec/protobuf/proto-text.js';
import { PAYLOAD_BYTES_CEILING, UNPACKED_CONTAINERS_PER_MIB } from '../../../src/core/limits/limits.js';
import { compileProgram } from '../../../src/engine/filter/compiled/program.js';
import { beginStaged, gapsFor, stageBatch } from '../../support/codec/staged-batch.js';
import { KERNEL_ENGINE } from '../../support/codec/walker-engines.js';
import { loweredIn } from '../../support/filter/languages.js';
import { agreedIn, bytesOf, hexId, Worker, type World } from '../../support/filter/mixed-topic.js';
import { Seeded } from '../../support/random/seeded.js';

const SCHEMA = `syntax = "proto3"; import "google/protobuf/any.proto";
  message Envelope {
    google.protobuf.Any event = 1; repeated google.protobuf.Any events = 2; map<string, google.protobuf.Any> named = 3;
    Item item = 4; repeated Item items = 5;
  }
  message Item { string sku = 1; google.protobuf.Any detail = 2; }
  message Login { int32 tries = 1; optional int32 value = 2; }`;
const WORLD: World = { folder: new Map([[1, { kind: 'proto_text', text: SCHEMA, messageType: '' }]]) };

function sized(field: number, written: string): string {
  const bytes = bytesOf(written);
  return hexId(8 * field + 2, 1) + hexId(bytes.length, 1) + bytes.toString('hex');
}

/** Has the same `Any` in every place. */
function envelope(type: string, held: string): string {
  const any = sized(1, `\`${type}\``) + sized(2, held);
  const item = sized(1, '`a`') + sized(2, any);
  return `00 00000001 00 ${[any, any, item, item, item].map((value, at) => sized(at + 1, value)).join('')}`;
}

const LOGIN = envelope('Login', '0804');
const NULL = envelope('google.protobuf.Value', '0800');
const RECORDS = [
  LOGIN,
  NULL,
  envelope('google.protobuf.Int32Value', '0804'),
  envelope('Logout', '0804'),
  envelope('Login', '08'),
].map((payload) => ({ payload }));

function verdicts(text: string): string[] {
  return agreedIn(WORLD, [loweredIn('cel', text)], RECORDS).verdicts.flat();
}

function leavesKernel(text: string): boolean {
  const filters = [loweredIn('cel', text)];
  const inputs = KERNEL_ENGINE.programInputs({ maxPayloadBytes: 4096 });
  const program = compileProgram(filters, inputs, { finder: new Worker(WORLD, filters).schemas });
  const batch = [{ payload: bytesOf(LOGIN), headerBlock: new Uint8Array(0), marks: 0 }];
  beginStaged(program, KERNEL_ENGINE, stageBatch(KERNEL_ENGINE, batch, gapsFor(new Seeded(0), batch)), 0);
  using adapted = vi.spyOn(Adapter.prototype, 'take');
  program.evaluate(0);
  return adapted.mock.calls.length > 0;
}

describe('a filter on a record with an Any', () => {
  it.each([
    'has(event) && !has(named.b) && "a" in named && !("b" in named) && "sku" in item',
    'event != null && events.all(e, e != null)',
    'size(events) == 1 && size(named) == 1',
    'has(item) && item.sku == "a" && has(item.detail)',
    'items.exists(i, i.sku == "a" && has(i.detail) && i.detail != null)',
    'has(event.type_url) && events.exists(e, e.type_url != "")',
    'size(event.value) > 0',
  ])('stays in the kernel for %s, whatever the Any holds', (text) => {
    expect(verdicts(text)).toEqual(RECORDS.map(() => 'selected'));
    expect(leavesKernel(text)).toBe(false);
  });

  it.each([
    'has(event.tries)',
    '!has(event.value)',
    'event.tries != null',
    'size(event) > 0',
    '"tries" in event',
    '!("north" in events)',
    'has(event) && named.a.tries == 4',
    'events.exists(e, has(e.tries))',
    'items.exists(i, i.detail.tries != null)',
    'events.filter(e, e.type_url != "")[0].tries == 4',
  ])('unpacks it for %s', (text) => {
    expect(verdicts(text)[0]).toBe('selected');
    expect(leavesKernel(text)).toBe(true);
  });

  it('finds the null that an Any holds under `value`', () => {
    expect(verdicts('event != null && event.value == null && size(event) == 2')[1]).toBe('selected');
  });
});

describe('the Anys of a payload', () => {
  const schema = compileProtoText(SCHEMA, 'Envelope');
  const limits = { maxPayloadBytes: PAYLOAD_BYTES_CEILING, maxDepth: 64, isTyped: true };
  const areUnpacked = (hex: string): boolean => decodeUnpacked(schema, Buffer.from(hex, 'hex'), limits) !== undefined;

  it('stay packed if there are too many', () => {
    const anys = (more: number): string => sized(2, '').repeat(UNPACKED_CONTAINERS_PER_MIB / 3 + more);
    expect([areUnpacked(anys(-10)), areUnpacked(anys(0))]).toEqual([true, false]);
  });

  it('are unpacked in a payload of several MiB, which may have more of them', () => {
    const padding = '7800'.repeat(2 ** 20);
    expect(areUnpacked(sized(2, '').repeat(UNPACKED_CONTAINERS_PER_MIB / 2) + padding)).toBe(true);
  });
});
