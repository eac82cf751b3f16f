/** The driver program for the TypeScript client. driver.ts has its rules. */
import { createInterface } from 'node:readline';
import { type PolicyChange, Winnow, type WinnowError, type WinnowRecord } from '../../../../src/client/client.js';
import type { Call, Event, Task } from './driver.js';

const task = JSON.parse(process.argv[2]!) as Task;
const lines = createInterface(process.stdin)[Symbol.asyncIterator]();
const stopping = new AbortController();
const topic = new Winnow({
  address: task.address,
  onSkipped: ({ count }) => report('skipped', count),
  onRetry: (error) => {
    if (error.code === 'revision_disabled') reportError(error);
  },
})
  .stream(task.stream)
  .topic(task.topic, { broker: 'main' });
const group = topic.consumerGroup('g');
let groupId = 0;

function report(...event: Event): void {
  console.log(JSON.stringify(event));
}

function reportChange({ kind }: PolicyChange): void {
  report('changes', kind);
}

function reportError({ code }: WinnowError): void {
  report('errors', code);
}

function nameOf(record: WinnowRecord): string {
  return record.key ? `${record.partitionId}@${record.offset}` : record.json<{ name: string }>().name;
}

async function handle(record: WinnowRecord): Promise<void> {
  report('records', nameOf(record));
  await lines.next();
}

async function consume(): Promise<void> {
  const { leaseMs, maxPollIntervalMs } = task;
  const consumer = group.consumer({
    leaseMs,
    ...(maxPollIntervalMs !== undefined && { maxPollIntervalMs }),
    onGiveUp: (partitions) => report('given_up', partitions),
    autoRejoin: reportChange,
    onPartitionError: reportError,
  });
  await consumer.run(handle, stopping.signal);
}

async function read(): Promise<void> {
  const builder = group.reader().autoRejoin(reportChange);
  if (task.partitions === undefined) builder.join({ leaseMs: task.leaseMs });
  else for (const partitionId of task.partitions) builder.partition(partitionId);
  const reader = builder.build();
  while (!stopping.signal.aborted) {
    const page = await reader.nextPage({ timeoutMs: 100 }).catch(reportError);
    for (const record of page?.records ?? []) {
      await handle(record);
      if (nameOf(record) !== 'ajar') await reader.ack(record).catch(reportError);
    }
  }
  await reader.close();
}

async function make(call: Call): Promise<number | number[] | null> {
  const filter = topic.consumerGroupId(groupId).filter();
  switch (call[0]) {
    case 'create': {
      const { identity } = await group.create({ filter: { dialect: 'cel', filter: call[1] }, operationId: call[2] });
      return (groupId = identity.group_id);
    }
    case 'revise':
      return (await filter.revise(call[1], { dialect: 'cel', filter: call[2] })).revision;
    case 'revisions':
      return (await filter.revisions()).map(({ revision }) => revision);
    case 'pause':
    case 'resume':
      await filter.setRevisionEnabled(call[1], call[0] === 'resume');
      return null;
    default:
      await filter[call[0]]();
      return null;
  }
}

async function manage(): Promise<void> {
  for await (const line of lines) {
    await make(JSON.parse(line) as Call).then((result) => report('results', result), reportError);
  }
}

process.once('SIGTERM', () => {
  stopping.abort();
  report('signals', 'SIGTERM');
});
await { consumer: consume, reader: read, admin: manage }[task.role]();
process.stdin.destroy();
