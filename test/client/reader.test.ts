/**
 * The reader of a group over a simulated service: what it promises about deliveries and stored offsets
 * (docs/contract/clients.md §4), case by case; `reader.property.test.ts` has the random ones.
 */
import { describe, expect, it } from 'vitest';
import { logOf, stagedGroup as staged } from '../support/client/simulated-group.js';

describe('a reader', () => {
  it('hands out pages with records and stores what is done, skipped ranges included', async () => {
    const { service, timer, reading } = staged('rrmrrm.rr');
    const reader = reading().build();
    const page = (await timer.until(reader.nextPage()))!;
    expect(page.offsets).toEqual([2, 5]);
    expect(page.records.map((record) => record.text())).toEqual(['2', '5']);
    await timer.until(reader.ack(page.records[1]!));
    expect(service.stored.size).toBe(0);
    await timer.until(reader.ack(page.records[0]!));
    expect(service.stored.get(0)).toBe(8);
  });

  it('stores the range of pages without a record by itself', async () => {
    const { service, timer, reading } = staged('rrrrrr');
    const reader = reading().maxExamined(2).build();
    expect(await timer.until(reader.nextPage({ timeoutMs: 1000 }))).toBeUndefined();
    expect(service.stored.get(0)).toBe(5);
  });

  it('completes the prefix in the middle of a page', async () => {
    const { service, timer, reading } = staged('mmrmm');
    const reader = reading().build();
    const { records } = (await timer.until(reader.nextPage()))!;
    await timer.until(reader.ackThrough(records[1]!));
    expect(service.stored.get(0)).toBe(2);
  });

  it('delivers what is before a fault, then throws it at every idle interval while others go on', async () => {
    const { service, timer, reading } = staged('mrfm', 'rmrm');
    const reader = reading().count(1).build();
    const delivered: string[] = [];
    for (let i = 0; i < 6; i++) {
      const next = reader.nextRecord({ timeoutMs: 10 });
      delivered.push(
        await timer.until(
          next.then(
            (record) => (record === undefined ? 'none' : `${record.partitionId}/${record.offset}`),
            ({ name, code, partitionId, offset }) => `${name} ${code} ${partitionId}/${offset}`,
          ),
        ),
      );
    }
    const fault = 'FilterFaultError conflict 0/2';
    expect(delivered).toEqual(['0/0', '1/1', fault, '1/3', 'none', 'none']);
    await expect(timer.until(reader.nextRecord())).rejects.toThrow('Record 2 of partition 0');
    expect(service.stored.size).toBe(0);
  });

  it('stores what it skipped before a fault', async () => {
    const { service, timer, reading } = staged('rrf');
    await expect(timer.until(reading().build().nextPage())).rejects.toMatchObject({
      reason: 'invalid_json',
      offset: 2,
    });
    expect(service.stored.get(0)).toBe(1);
  });

  it('reads no further than maxUnackedPages, and goes on once the first is finished', async () => {
    const { service, timer, reading } = staged('mmmm');
    const reader = reading().count(1).maxUnackedPages(2).build();
    const first = (await timer.until(reader.nextPage()))!;
    const second = (await timer.until(reader.nextPage()))!;
    expect(await timer.until(reader.nextPage({ timeoutMs: 60_000 }))).toBeUndefined();
    await timer.until(reader.ackPage(second));
    expect(await timer.until(reader.tryNextPage())).toBeUndefined();
    const third = reader.nextPage();
    await timer.settled();
    await timer.until(reader.ackPage(first));
    expect((await timer.until(third))!.offsets).toEqual([2]);
    expect(service.stored.get(0)).toBe(1);
  });

  it('refuses what another reader handed out, or itself before it joined again', async () => {
    const { service, timer, reading } = staged('mm');
    const [reader, other] = [reading().build(), reading().build()];
    const page = (await timer.until(reader.nextPage()))!;
    const refusal = { name: 'NotOfThisReaderError', code: 'conflict' };
    await expect(other.ackPage(page)).rejects.toMatchObject(refusal);
    reader.rejoin();
    await expect(reader.ack(page.records[0]!)).rejects.toMatchObject(refusal);
    await expect(reader.ackThrough({ ...page.records[0]! } as never)).rejects.toMatchObject(refusal);
    expect(service.stored.size).toBe(0);
    expect((await timer.until(reader.nextPage()))!.offsets).toEqual([0, 1]);
  });

  it('says that the policy is another one, and goes on under it after joining again', async () => {
    const { service, timer, reading } = staged('mmm');
    const reader = reading().count(1).build();
    const first = (await timer.until(reader.nextPage()))!;
    await timer.until(reader.ackPage(first));
    const second = (await timer.until(reader.nextPage()))!;
    service.policyGeneration++;
    const changed = { name: 'PolicyChangedError', code: 'conflict' };
    await expect(timer.until(reader.ackPage(second))).rejects.toMatchObject(changed);
    await expect(timer.until(reader.nextPage())).rejects.toMatchObject(changed);
    reader.rejoin();
    expect((await timer.until(reader.nextPage()))!.offsets).toEqual([1]);
    expect(service.stored.get(0)).toBe(0);
  });

  it('gives what was not finished again after joining again, also where it began at the last record', async () => {
    const { service, timer, reading } = staged('mmm');
    const reader = reading().start({ kind: 'last' }).build();
    expect((await timer.until(reader.nextPage()))!.offsets).toEqual([2]);
    service.logs.get(0)!.push({ offset: 3, outcome: 'matched' }, { offset: 4, outcome: 'matched' });
    reader.rejoin();
    expect((await timer.until(reader.nextPage()))!.offsets).toEqual([2, 3, 4]);
  });

  it('rejoins at a last record that it could not evaluate, although others have come since', async () => {
    const { service, timer, reading } = staged('mf');
    const reader = reading().start({ kind: 'last' }).build();
    await expect(timer.until(reader.nextPage())).rejects.toMatchObject({ offset: 1 });
    service.logs.get(0)!.splice(0, 2, ...logOf('mmmm'));
    reader.rejoin();
    expect((await timer.until(reader.nextPage()))!.offsets).toEqual([1, 2, 3]);
  });

  it('misses nothing that comes after it began at the last record of an empty partition', async () => {
    const { service, timer, reading } = staged('');
    const reader = reading().start({ kind: 'last' }).build();
    expect(await timer.until(reader.tryNextPage())).toBeUndefined();
    service.logs.get(0)!.push({ offset: 0, outcome: 'matched' }, { offset: 1, outcome: 'matched' });
    expect((await timer.until(reader.nextPage()))!.offsets).toEqual([0, 1]);
  });

  it('goes on by offset where a service no longer knows its continuations', async () => {
    const { service, timer, reading } = staged('mrmr');
    const reader = reading().count(1).start({ kind: 'first' }).build();
    await timer.until(reader.nextPage());
    service.key++;
    expect((await timer.until(reader.nextPage()))!.offsets).toEqual([2]);
  });

  it('tells of a partition that keeps failing when the time is up, not that there is nothing', async () => {
    const { service, timer, retries, reading } = staged('m');
    service.mishap = () => 'reply cut';
    const reader = reading().build();
    await expect(timer.until(reader.nextPage({ timeoutMs: 5000 }))).rejects.toMatchObject({ code: 'unavailable' });
    expect(retries.length).toBeGreaterThan(3);
    await expect(timer.until(reader.tryNextPage())).rejects.toMatchObject({ name: 'ConnectionError' });
    service.mishap = () => undefined;
    expect((await timer.until(reader.nextPage()))!.offsets).toEqual([0]);
  });

  it('knows the end from a stretch without a match', async () => {
    const { timer, reading } = staged('rrrrrrrrmr', 'm');
    const reader = reading().maxExamined(2).build();
    const found: string[] = [];
    while (!reader.isAtEnd) {
      const record = await timer.until(reader.nextRecord({ timeoutMs: 0 }));
      found.push(record === undefined ? 'none yet' : `${record.partitionId}/${record.offset}`);
    }
    expect(found).toEqual(['1/0', 'none yet', 'none yet', 'none yet', '0/8']);
  });

  it('gives records one by one, and the rest of a page as a page', async () => {
    const { timer, reading } = staged('mmmm');
    const reader = reading().build();
    const read = [];
    for (let i = 0; i < 2; i++) read.push((await timer.until(reader.nextRecord()))!.offset);
    expect(read).toEqual([0, 1]);
    const rest = (await timer.until(reader.nextPage()))!;
    expect(rest.offsets).toEqual([2, 3]);
    await timer.until(reader.ackPage(rest));
  });

  it('ends its loop when it is closed, and then refuses', async () => {
    const { service, timer, reading } = staged('mrm');
    const reader = reading().build();
    const offsets: number[] = [];
    const loop = async (): Promise<void> => {
      for await (const record of reader) {
        offsets.push(record.offset);
        reader.finish(record);
        if (record.offset === 2) void reader.close();
      }
    };
    await timer.until(loop());
    expect(offsets).toEqual([0, 2]);
    expect(service.stored.get(0)).toBe(2);
    await expect(reader.nextPage()).rejects.toMatchObject({ name: 'ClosedError' });
  });

  it('asks for a group and never for anything without a filter', async () => {
    const { service, timer, reading } = staged('m');
    await timer.until(reading().count(7).maxExamined(50).build().nextPage());
    expect(service.bodies.get('/v1/scan')).toEqual({
      v: 1,
      source: { stream: 's', topic: 't', generation: '' },
      partition_id: 0,
      store: 'data',
      filters: [{ id: 'group', group: 'g' }],
      start: 'next',
      count: 7,
      max_examined: 50,
    });
  });
});
