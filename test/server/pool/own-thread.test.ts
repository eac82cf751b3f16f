/** Which tasks a command's own thread runs under a time limit, and what is left when it gives one up. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { QuickTasks } from '../../../src/cli/quick-tasks.js';
import { HeapBudget, withinSmallHeap } from '../../../src/engine/codec/heap-budget.js';
import { UNPACKED_CONTAINERS_PER_MIB } from '../../../src/core/limits/limits.js';
import { withTimeLimit } from '../../../src/server/pool/own-thread.js';
import type { ChunksTask, ScanState, SliceTask, WorkerTask } from '../../../src/engine/scan/task.js';
import { packedForThread } from '../../../src/api/msgpack.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';

afterAll(removeFolders);

const NONE_IS_QUICK = { has: () => false };
const SHORT_MS = 20;
const LONG_MS = 60_000;

function sliceOf(filter: object, schemas: readonly object[] = []): SliceTask {
  const bytes = packedForThread({ filters: [{ dialect: 'cel', ...filter }], schemas });
  const spec = new SharedArrayBuffer(bytes.length);
  new Uint8Array(spec).set(bytes);
  return { kind: 'slice', spec, state: null } as SliceTask;
}

function neverEnd(): never {
  for (;;);
}

it.each([
  ['search("7f3a", "i")', true],
  ['level == "error" && has(user) || name.startsWith("a")', true],
  ['name.matches("a+")', false],
  ['name.matches // comment\n("a+")', false],
  ['items.exists(x, x > 1)', false],
  ['a in b || a in c || a in d || a in e || a in f', false],
])('knows whether %s is quick', (text, isQuick) => {
  expect(new QuickTasks({}).has(sliceOf({ text }))).toBe(isQuick);
});

it('takes a scan without a filter for quick', () => {
  expect(new QuickTasks({}).has(sliceOf({ dialect: '', text: '' }))).toBe(true);
});

it('takes no filter for quick if it may meet a schema, hides fields or is in another dialect', () => {
  const text = 'id == 1';
  const withRegistry = new QuickTasks({ registries: new Map([['prod', { hasRegistry: true, idBytes: 4 }]]) });
  expect(withRegistry.has(sliceOf({ text }))).toBe(false);
  const others = [sliceOf({ text }, [{ id: 1 }]), sliceOf({ text, hide: ['a'] }), sliceOf({ text, dialect: 'laser' })];
  expect(others.filter((task) => new QuickTasks({}).has(task))).toEqual([]);
});

it('passes on the reply and the error of a task that ends in time', () => {
  const task = sliceOf({});
  expect(withTimeLimit(() => ({ ok: 1 }), NONE_IS_QUICK, LONG_MS)(task)).toEqual({ ok: 1 });
  const exhaust = (): never => {
    throw new RangeError('allocation failed');
  };
  expect(() => withTimeLimit(exhaust, NONE_IS_QUICK, LONG_MS)(task)).toThrow('allocation failed');
});

it.each(['slice', 'chunks'])('leaves the state of a %s task that it gives up as it was', (kind) => {
  const state = { table: Float64Array.of(7) } as ScanState;
  const task = (kind === 'slice' ? { kind, state } : { kind, jobs: [{ state }] }) as unknown as WorkerTask;
  const spoil = (given: WorkerTask): never => {
    (given.kind === 'chunks' ? (given as ChunksTask).jobs[0]! : (given as SliceTask)).state!.table[0] = 8;
    return neverEnd();
  };
  expect(withTimeLimit(spoil, NONE_IS_QUICK, SHORT_MS)(task)).toBeUndefined();
  expect(state.table[0]).toBe(7);
});

it('gives decoders their whole heap again after it has stopped one', () => {
  expect(withTimeLimit(() => withinSmallHeap(1, neverEnd)!, NONE_IS_QUICK, SHORT_MS)(sliceOf({}))).toBeUndefined();
  expect(() => new HeapBudget().addContainers(UNPACKED_CONTAINERS_PER_MIB + 1)).not.toThrow();
});

it('loads a library again if it was stopped while loading it', () => {
  const folder = newFolder();
  writeUnder(folder, 'gate.cjs', 'exports.isShut = true;');
  writeUnder(folder, 'library.cjs', "while (require('./gate.cjs').isShut); exports.isWhole = true;");
  const load = createRequire(join(folder, 'main.cjs'));
  const gate = load('./gate.cjs');
  expect(withTimeLimit(() => load('./library.cjs'), NONE_IS_QUICK, 10 * SHORT_MS)(sliceOf({}))).toBeUndefined();
  gate.isShut = false;
  expect(load('./library.cjs').isWhole).toBe(true);
});
