/** The tasks of a search share a decoder, but only while all that it was made from is the same. */
import { expect, it } from 'vitest';
import { decoderOfTask } from '../../../src/engine/scan/describe/task-decoder.js';
import { planReading } from '../../../src/engine/scan/plan/plan-filter.js';
import { newRunner } from '../../support/scan/scan-harness.js';

it('a decoder is reused for an equal task, and not for another codec, other schemas or other rights', () => {
  const { compiler } = newRunner();
  const task = { filter: planReading({}), schemas: [] };
  const decoder = decoderOfTask(compiler, task);
  expect(decoderOfTask(compiler, { ...task, filter: planReading({ codec: 'cbor' }) }).filter.codec).toBe('cbor');
  expect(decoderOfTask(compiler, { ...task, schemas: [{ id: 1, source: null, bytes: 0 }] })).not.toBe(decoder);
  expect(decoderOfTask(compiler, structuredClone(task))).toBe(decoder);
  compiler.schemaCache.learn({ answers: [], limit: { folderIds: [], key: 'another caller' } });
  expect(decoderOfTask(compiler, task)).not.toBe(decoder);
});
