/** Readers and consumers that go on by themselves after their group's policy has changed. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Commit, type PolicyChangeHandler } from '../../src/client/client.js';
import { logOf, stagedGroup } from '../support/client/simulated-group.js';
import type { SimulatedService } from '../support/client/simulated-service.js';

/** Gives the group a policy under which its records have these outcomes. */
function changeTo(service: SimulatedService, ...logs: readonly string[]): void {
  service.policyGeneration++;
  logs.forEach((log, partitionId) => service.logs.set(partitionId, logOf(log)));
}

function stagedReader(...logs: readonly string[]) {
  const staged = stagedGroup(...logs);
  const onChange = vi.fn<PolicyChangeHandler>();
  const reader = staged.reading().autoRejoin(onChange).build();
  const nextPage = async () => (await staged.timer.until(reader.nextPage({ timeoutMs: 5000 })))!;
  return { ...staged, onChange, reader, nextPage };
}

describe('a reader with autoRejoin', () => {
  it('reads all partitions again after a refused acknowledgment, and tells of the change once', async () => {
    const { service, reader, nextPage, onChange } = stagedReader('rmr', 'rm');
    const pages = [await nextPage(), await nextPage()];
    changeTo(service, 'mrm', 'mr');
    await Promise.all(pages.map((page) => reader.ackPage(page)));
    expect(service.stored.size).toBe(0);
    expect([await nextPage(), await nextPage()]).toMatchObject([{ offsets: [0, 2] }, { offsets: [0] }]);
    expect(onChange.mock.calls).toMatchObject([
      [{ kind: 'changed', before: { policy_generation: 1 }, after: { policy_generation: 2 } }],
    ]);
  });

  it('does not let a late acknowledgment finish a record of the new filter', async () => {
    const { service, reader, nextPage } = stagedReader('mrm');
    const old = await nextPage();
    changeTo(service, 'mmm');
    expect((await nextPage()).offsets).toEqual([0, 1, 2]);
    await reader.ack(old.records[0]!);
    await reader.ackThrough(old.records[1]!);
    await reader.ackPage(old);
    await reader.close();
    expect(service.stored.size).toBe(0);
  });

  it.each(['mm', 'rr'])('delivers and stores nothing of %s for as long as its handler throws', async (log) => {
    const { service, nextPage, onChange } = stagedReader('mr');
    await nextPage();
    changeTo(service, log);
    onChange.mockRejectedValue(new Error('not this filter'));
    await expect(nextPage()).rejects.toThrow('not this filter');
    await expect(nextPage()).rejects.toThrow('not this filter');
    expect(service.stored.size).toBe(0);
  });

  it('reads a group that was created again only after rejoin()', async () => {
    const { service, reader, nextPage, onChange } = stagedReader('m');
    await nextPage();
    service.groupId++;
    service.mode = 'unfiltered';
    await expect(nextPage()).rejects.toThrow('created again');
    await expect(nextPage()).rejects.toThrow('created again');
    reader.rejoin();
    expect((await nextPage()).offsets).toEqual([0]);
    expect(onChange.mock.calls).toMatchObject([[{ kind: 'released' }]]);
  });

  it('takes no page from a replica that still has an earlier policy', async () => {
    const { service, nextPage, onChange } = stagedReader('m');
    await nextPage();
    service.logs.set(0, logOf('mm'));
    service.policyGeneration--;
    await expect(nextPage()).rejects.toMatchObject({ code: 'unavailable', retryable: true });
    service.policyGeneration++;
    expect((await nextPage()).offsets).toEqual([1]);
    expect(onChange).not.toHaveBeenCalled();
  });

  it('throws a conflict that a rejoin does not mend, even if another partition can be read', async () => {
    const { service, nextPage } = stagedReader('', 'm');
    await nextPage();
    service.mishap = () => (service.bodies.get('/v1/scan')!['partition_id'] === 1 ? 'conflict' : undefined);
    await expect(nextPage()).rejects.toMatchObject({ code: 'conflict' });
  });
});

describe('a consumer with autoRejoin', () => {
  const partitions = [0];

  it.each([Commit.polling, Commit.each, Commit.all, Commit.every(2), Commit.interval(10), Commit.disabled])(
    'warns of a release before it delivers what the filter had rejected, with %j',
    async (commit) => {
      const { service, timer, group } = stagedGroup('rmr');
      const seen: unknown[] = [];
      const warn = vi.spyOn(console, 'warn').mockImplementation((text) => seen.push(text));
      onTestFinished(() => warn.mockRestore());
      const consumer = group.consumer({ partitions, commit, autoRejoin: true });
      await timer.until(
        consumer.run(async (record) => {
          if (seen.push(record.offset) === 1) {
            changeTo(service, 'mmm');
            service.mode = 'unfiltered';
          }
          if (commit === Commit.disabled) await consumer.commit(record);
          if (record.offset === 2) await consumer.close();
        }),
      );
      expect(seen).toEqual([1, expect.stringContaining('s/t/g lost its filter'), 0, 1, 2]);
      expect(service.stored.get(0)).toBe(2);
    },
  );

  it('repeats an interrupted record, although a later one was committed under the old filter', async () => {
    const { service, timer, group } = stagedGroup('rrm');
    const consumer = group.consumer({ partitions, commit: 'disabled', autoRejoin: () => undefined });
    const takeOne = async () => {
      const loop = consumer[Symbol.asyncIterator]();
      const { value } = await timer.until(loop.next());
      await loop.return();
      return value!;
    };
    const old = await takeOne();
    changeTo(service, 'mmmm');
    await consumer.commit(old);
    expect([(await takeOne()).offset, (await takeOne()).offset]).toEqual([0, 0]);
  });

  it('refuses a start of its own, and a handler that is no function', () => {
    const { group } = stagedGroup('m');
    expect(() => group.consumer({ partitions, autoRejoin: true, start: 'first' })).toThrow("start must be 'next'");
    expect(() => group.consumer({ partitions, autoRejoin: 'false' as never })).toThrow('must be a function');
  });
});

it('requireFilter refuses a released group, also in a consumer that starts later', async () => {
  const { service, timer, group, reading } = stagedGroup('mr');
  const reader = reading().autoRejoin(vi.fn<PolicyChangeHandler>()).requireFilter().build();
  await timer.until(reader.nextPage());
  changeTo(service, 'mm');
  service.mode = 'unfiltered';
  await expect(timer.until(reader.nextPage())).rejects.toThrow('has no filter');
  const later = group.consumer({ partitions: [0], requireFilter: true });
  await expect(timer.until(later.run(() => expect.unreachable()))).rejects.toThrow('has no filter');
  expect(service.stored.size).toBe(0);
});
