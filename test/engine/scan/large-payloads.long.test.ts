/** One payload limit of 16 MiB holds for stored and for decompressed payloads, and no default drops a larger one. */
import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { newKernel } from '../../support/kernel.js';
import { newRunner, scanned } from '../../support/scan/scan-harness.js';
import { requestOf } from '../../support/scan/scan-requests.js';

const MIB = 2 ** 20;
const CEL = { dialect: 'cel', filter_text: 'id == "ORD-7"' };
const NET = { dialect: 'net', filter_text: '{"path": "id", "value": "ORD-7"}' };
const runner = newRunner({ kernel: newKernel() });

/** An order with some 250,000 objects in 16 MiB. */
function orderOf(bytes) {
  const item = `{"sku":"A-1","qty":2,"note":"${'n'.repeat(30)}"},`;
  return Buffer.from(`{"items":[${item.repeat((bytes - 40) / item.length)}0],"id":"ORD-7"}`.padEnd(bytes));
}

function scanOf(value, filter) {
  const bytes = kafkaBatch({ records: [{ value: '{"id":"ORD-7"}' }, { value }, { value: '{"id":"ORD-7"}' }] });
  return scanned([runner], requestOf([{ bytes }], { reply: 'offsets', filters: [{ id: 'f', ...filter }] })).pages[0];
}

const FORMS = [
  ['JSON', (bytes) => bytes, CEL, 'too_large'],
  ['JSON under net, whose default is drop', (bytes) => bytes, NET, 'too_large'],
  ['JSON with candidates', (bytes) => bytes, { ...CEL, validate: 'candidates' }, 'too_large'],
  ['gzip', gzipSync, CEL, 'malformed'],
  ['gzip with candidates', gzipSync, { ...CEL, validate: 'candidates' }, 'malformed'],
  ['gzip under search()', gzipSync, { dialect: 'cel', filter_text: 'search("ORD-7")' }, 'packed'],
];

it.each(FORMS)('%s matches at 16 MiB, and stops the scan at one byte more', (_, pack, filter, reason) => {
  expect(scanOf(pack(orderOf(16 * MIB)), filter)).toMatchObject({ offsets: [0, 1, 2] });
  expect(scanOf(pack(orderOf(16 * MIB + 1)), filter)).toMatchObject({
    offsets: [0],
    stop: 'fault',
    fault: { offset: 1, reason },
    safe_ack_offset: 0,
  });
});

it('a CEL filter that asks for drop leaves a larger record out, and the page names it', () => {
  const page = scanOf(orderOf(16 * MIB + 1), { ...CEL, fault_policy: 'drop' });
  expect(page).toMatchObject({ offsets: [0, 2], too_large_offsets: [1] });
});

it('a compressed payload with more values than the JavaScript decoders can hold is judged in the kernel', () => {
  const numbers = gzipSync(`{"points":[${'1,'.repeat(8_000_000)}1],"id":"ORD-7"}`);
  expect(scanOf(numbers, CEL)).toMatchObject({ offsets: [0, 1, 2] });
});
