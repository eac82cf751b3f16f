/** A group on a topic behind a schema registry, through the client, the guard and `winnow group`. */
import type { ServerResponse } from 'node:http';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cel, FilterFaultError, type LeftOutRecords, Winnow } from '../../src/client/client.js';
import { type GuardOptions, openLocalGuard } from '../../src/guard/guard.js';
import { type FleetService, fleetService } from '../support/client/fleet-service.js';
import { winnow as command } from '../support/command.js';
import { MockRegistry } from '../support/mock-registry.js';
import { ANY_MISTAKE } from '../support/overrule.js';

const REGEX = new URL('../../dist/workers/regex-module.js', import.meta.url);
const KERNEL = new URL('../../dist/workers/kernel-module.js', import.meta.url);
const ORDER = JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: 'qty', type: 'int' }] });
/** A match in JSON; a number as text; 7 in schema 1; 8 in schema 2; a record of schema 9, which nobody has. */
const PAYLOADS = ['{"qty":6}', '{"qty":"9"}', '\0\0\0\0\x01\x0e', '\0\0\0\0\x02\x10', '\0\0\0\0\x09\x0e'];
const BIG = cel`qty > 5`;

const registry = new MockRegistry();
const leftOut: LeftOutRecords[] = [];
const retries: string[] = [];
let fleet: FleetService;
let winnow: Winnow;

beforeAll(async () => {
  await registry.start();
  registry.add(1, ORDER, [], undefined, { subject: 'telemetry-value' });
  registry.add(2, ORDER);
  const records = PAYLOADS.map((payload) => ({ payload }));
  fleet = await fleetService(records, { WINNOW_SCHEMAS_REGISTRY_URL: registry.url });
  winnow = new Winnow({
    address: fleet.service.address,
    onLeftOut: (page) => leftOut.push(page),
    onRetry: ({ message }) => retries.push(message),
  });
});
afterAll(async () => {
  await fleet.stop();
  await registry.stop();
});

const groupNamed = (name: string) => winnow.stream('fleet').topic('telemetry', { store: 'data' }).consumerGroup(name);
const groupCommand = (verb: string, name: string, ...more: string[]) =>
  command(['group', verb, 'fleet', 'telemetry', name, '--address', fleet.service.address, ...more]);

/** Consumes until an error ends the run. */
async function consume(name: string, guard?: GuardOptions): Promise<{ offsets: number[]; error: unknown }> {
  const group = groupNamed(name);
  await group.create({ filter: BIG, ...ANY_MISTAKE });
  const offsets: number[] = [];
  const guarded = guard && { localGuard: await openLocalGuard(guard, REGEX, KERNEL) };
  const consumer = group.consumer({ partitions: [0], ...guarded });
  const error = await consumer.run(({ offset }) => void offsets.push(offset)).catch((thrown: unknown) => thrown);
  await consumer.close();
  return { offsets, error };
}

it('a consumer waits for a failing registry, hears what was left out, and is not told to skip an unknown schema', async () => {
  // The registry fails for the group's check too, which would otherwise leave the schemas in the cache.
  registry.mishaps.push(...Array(50).fill((reply: ServerResponse) => reply.writeHead(401).end()));
  await groupNamed('all').create({ filter: BIG, ...ANY_MISTAKE });
  registry.mishaps.length = 1;
  const { offsets, error } = await consume('all');
  expect(offsets).toEqual([0, 2, 3]);
  expect(retries).toContainEqual(expect.stringContaining('schema registry'));
  expect(leftOut).toEqual([
    { stream: 'fleet', topic: 'telemetry', group: 'all', partitionId: 0, counts: { type_mismatch: 1 } },
  ]);
  expect(error).toBeInstanceOf(FilterFaultError);
  expect(error).toMatchObject({ reason: 'unknown_schema', offset: 4, schemaId: 9 });
  expect(String(error)).not.toMatch(/skip|drop/i);
  const { out } = await groupCommand('show', 'all');
  expect(out).toMatch(/left out +1 type_mismatch/);
  expect(out).toMatch(/stuck +partition 0 at 4: unknown_schema, schema 9/);
  expect(out).not.toContain('skip');
});

it('the guard checks records with the schemas that it has, and names one that it lacks', async () => {
  const schemas = [1, 2].map((id) => ({ id, source: { kind: 'avro' as const, schema: ORDER } }));
  expect((await consume('guarded', { schemas })).offsets).toEqual([0, 2, 3]);
  const { error } = await consume('lacking', { schemas: schemas.slice(0, 1) });
  expect(String(error)).toMatch(/record 3 names schema 2\. Add it to the guard's "schemas"/);
});

it('the guard takes a filter without a codec for a group that was saved with json', async () => {
  const filter = { ...BIG, fault_policy: 'pass' as const };
  const group = groupNamed('released');
  await group.create({ filter: { ...filter, codec: 'json' }, ...ANY_MISTAKE });
  const guard = await openLocalGuard({ filter }, REGEX, KERNEL);
  const reader = group.reader().partition(0).localGuard(guard).build();
  expect(await reader.nextPage()).toMatchObject({ offsets: [0, 2, 3, 4], leftOut: { type_mismatch: 1 } });
  await reader.close();
});

it("a filter comes back with its warnings, checked against the topic's schema", async () => {
  const warnings = [{ reason: 'path_not_in_schema' }];
  const typo = cel`qyt > 5`;
  expect((await groupNamed('typo').create({ filter: typo, ...ANY_MISTAKE })).warnings![0]).toMatchObject(warnings[0]!);
  expect(await winnow.filters.validate(typo, { topic: 'telemetry' })).toMatchObject({ warnings });
  expect(await groupCommand('configure', 'typo', '--where', typo.filter)).toMatchObject({
    code: 0,
    error: expect.stringContaining('path_not_in_schema'),
  });
});

it('group configure takes the same filter without its list of ids', async () => {
  await groupNamed('listed').create({ filter: { ...BIG, codec: 'avro', schema_refs: [1] }, ...ANY_MISTAKE });
  const { code, error } = await groupCommand('configure', 'listed', '--where', BIG.filter, '--yes');
  expect(code).toBe(0);
  // Both findings are true: the group leaves out the number that is text, and stops at the record of schema 9.
  expect(error.trim().split('\n')).toEqual([
    expect.stringMatching(/^note +no_record_fits.* is text in 1 of 5 .*`double\(qty\) > 5`/),
    expect.stringMatching(/records_unreadable.* of 5 .*unknown_schema, schema 9/),
  ]);
  expect(await consume('listed')).toMatchObject({
    offsets: [0, 2, 3],
    error: { reason: 'unknown_schema', schemaId: 9 },
  });
});

it("a scan's first page has the filter's warnings", async () => {
  const place = { v: 1, source: { stream: 'fleet', topic: 'telemetry' }, partition_id: 0, store: 'data' } as const;
  const filters = [{ id: 'f', dialect: 'cel', filter_text: '!(qty in [5, 5])' }];
  const warnings = [];
  for await (const page of winnow.scan({ ...place, filters, count: 1, pages: 2, partial: true }))
    warnings.push(page.warnings);
  expect(warnings).toMatchObject([[{ reason: 'in_repeated_item' }], undefined]);
});
