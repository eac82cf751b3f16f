/** All operations of a life. Those of producers, consumers and the broker are here. */
import * as fc from 'fast-check';
import type { Habit } from './cluster.js';
import { canConsume, consume, start } from './consume.js';
import { DRIFT_OPERATIONS } from './drift.js';
import type { Life } from './life.js';
import { givens, mostly, NOTHING, oneIn, operation, type Operations } from './operation.js';
import { GROUPS, POSITION_OPERATIONS } from './position-operations.js';
import { endTransaction, produce } from './produce.js';
import type { TransactionEnd, Write } from './records.js';
import { VIEW_OPERATIONS } from './view-operations.js';
import { checkWhy } from './why.js';

export const WRITES = fc.array(
  givens<Write>({
    kind: mostly<Write['kind']>(fc.constantFrom('put', 'put', 'put', 'delete'), 24, 'broken'),
    id: fc.nat(5),
    region: fc.constantFrom('eu', 'uk', 'us'),
    total: mostly<Write['total']>(fc.constantFrom(90, 90, 10), 15, 'many'),
  }),
  { maxLength: 8, size: 'max' },
);

/** Makes the deep faults likelier, which need records to flow between each two changes. */
export async function flow(life: Life, writes: readonly Write[]): Promise<void> {
  await produce(life, writes);
  for (const group of life.model.allGroups) {
    const wasRunning = life.members.has(group);
    if (canConsume(life, group)) await consume(life, group, 'last record');
    if (!wasRunning) await life.stop(group);
  }
}

export const OPERATIONS: Operations = {
  'produce and consume': operation({ weight: 20, commands: [], given: WRITES, run: flow }),
  produce: operation({ weight: 16, isQuiet: true, commands: [], given: WRITES, run: produce }),
  'begin a transaction': operation({
    weight: 8,
    isQuiet: true,
    commands: [],
    given: givens({ writes: WRITES, end: fc.constantFrom<TransactionEnd>('commit', 'abort') }),
    applies: ({ model }, { writes }) =>
      model.transactionEnd === undefined && writes.some(({ kind }) => kind !== 'broken'),
    run(life, { writes, end }) {
      life.model.transactionEnd = end;
      return produce(
        life,
        writes.filter(({ kind }) => kind !== 'broken'),
        'open',
      );
    },
  }),
  'end the transaction': operation({
    weight: 12,
    isQuiet: true,
    commands: [],
    given: NOTHING,
    applies: ({ model }) => model.transactionEnd !== undefined,
    run: endTransaction,
  }),
  consume: operation({
    weight: 16,
    commands: [],
    given: givens({ group: GROUPS, commits: fc.constantFrom<Habit>('last record', 'position'), staysOn: oneIn(3) }),
    applies: (life, { group }) => canConsume(life, life.model.groups[group]),
    async run(life, { group, commits, staysOn }) {
      await consume(life, life.model.groups[group], commits);
      if (!staysOn) await life.stop(life.model.groups[group]);
    },
  }),
  'start without reading': operation({
    weight: 9,
    commands: [],
    given: givens({ group: GROUPS }),
    applies: ({ cluster }) => cluster.isMock,
    run: (life, { group }) => start(life, life.model.groups[group]),
  }),
  stop: operation({
    weight: 4,
    isQuiet: true,
    commands: [],
    given: givens({ group: GROUPS }),
    applies: ({ members, model }, { group }) => members.has(model.groups[group]),
    run: (life, { group }) => life.stop(life.model.groups[group]),
  }),
  retention: operation({
    weight: 5,
    isQuiet: true,
    commands: [],
    given: givens({ partition: fc.nat(1), records: fc.integer({ min: 1, max: 6 }) }),
    applies: ({ model }, { partition }) => model.retained.some((record) => record.partition === partition),
    async run({ model, cluster, base }, { partition, records }) {
      model.logStarts[partition] = Math.min(model.logStarts[partition]! + records, model.ends[partition]!);
      await cluster.deleteRecords(base, partition, model.logStarts[partition]);
    },
  }),
  why: operation({
    weight: 5,
    isQuiet: true,
    commands: ['view why'],
    given: givens({ record: fc.nat(40) }),
    applies: ({ model }) => model.retained.length > 0,
    run: (life, { record }) => checkWhy(life, life.model.retained[record % life.model.retained.length]!),
  }),
  ...VIEW_OPERATIONS,
  ...POSITION_OPERATIONS,
  ...DRIFT_OPERATIONS,
};
