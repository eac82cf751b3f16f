/**
 * The benchmark's caller in TypeScript. `caller.py` and `caller.rs` do the same.
 *
 *     caller.js CLIENT ADDRESS FILE list|store FILTER RECORDS CALLS
 *
 * Each call scans the first lines of FILE as a list of records, or the whole file in the service's store. All calls are
 * made twice, the first time to warm up. It prints the CPU nanoseconds and the checksum of the second time.
 */
import { readFileSync } from 'node:fs';
import type * as Client from '../../src/client/client.js';

const [client, address, file, form, filter, records, calls] = process.argv.slice(2);
const { Winnow }: typeof Client = await import(client!);
const lines = readFileSync(file!, 'utf8').split('\n', Number(records));
const payloads = lines.map((line) => Buffer.from(line));
const winnow = new Winnow({ address: address! });

async function callAll(): Promise<number> {
  let checksum = 0;
  for (let call = 0; call < Number(calls); call++) {
    const segment =
      form === 'store'
        ? { store: 'data', path: 'records.ndjson' }
        : { records: payloads.map((payload, offset) => ({ offset, payload })) };
    const pages = winnow.scan({
      v: 1,
      source: { stream: 'bench', topic: 'records' },
      partition_id: 0,
      segments: [segment],
      filters: [{ id: 'f', dialect: 'cel', filter_text: filter! }],
      count: 1000,
    });
    for await (const page of pages)
      for (const { offset, payload } of page.records)
        checksum += offset + payload.length + payload[payload.length >> 1]!;
  }
  return checksum;
}

await callAll();
const started = process.cpuUsage();
const checksum = await callAll();
const { user, system } = process.cpuUsage(started);
console.log(`${(user + system) * 1000} ${checksum}`);
