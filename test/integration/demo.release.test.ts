/** The demo's options and failures. `first-minute.test.ts` checks what it prints by default. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { ROOT } from '../docs/pages.js';
import { runBuilt } from '../support/built-program.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { Terminal } from './docs/terminal.js';

const folders = mkdtempSync(join(tmpdir(), 'winnow-demo-test-'));

afterAll(() => rmSync(folders, { recursive: true }));

function demo(folder: string, ...options: string[]): ReturnType<typeof runBuilt> {
  return runBuilt(['dist/bench/demo/main.js', '--folder', join(folders, folder), ...options], 280_000);
}

it('suggests a command that works if the name winnow belongs to another program', async () => {
  writeFileSync(join(folders, 'winnow'), '#!/bin/sh\nexit 1\n', { mode: 0o755 });
  const terminal = new Terminal(ROOT, { PATH: `${folders}:${process.env['PATH']}` });
  onTestFinished(() => terminal.close());
  const out = await terminal.run(`node dist/bench/demo/main.js --folder "${join(folders, 'unlinked')}"`);
  const [grep] = /^.* grep .*$/m.exec(out)!;
  expect((await terminal.run(grep)).split('\n')).toHaveLength(3);
});

it.each([1, 110_000])('reads a topic of %i records to its end, and shows a 429', async (records) => {
  const { out } = await demo('sized', '--orbit', String(records));
  expect(out).toMatch(new RegExp(` ${records.toLocaleString('en')} +#+ +end_of_visible\n.* 429 `, 's'));
  expect(out.split('\n').length).toBeLessThanOrEqual(72);
});

it('fails if the consumer receives a record that it should not', async () => {
  const partition = join(folders, 'stray/fleet-0');
  mkdirSync(partition, { recursive: true });
  const stray = kafkaBatch({ baseOffset: 100, records: [{ value: '{"after": {"mode": "safe"}}' }] });
  writeFileSync(join(partition, '00000000000000000100.log'), stray);
  await expect(demo('stray', '--orbit', '100')).rejects.toThrow(
    /ended with 1:.*\nThe demo failed: The consumer received offset 100 where it should receive nothing more\.\n$/s,
  );
});

it('ends with one plain line if it cannot run', async () => {
  writeFileSync(join(folders, 'file'), '');
  await expect(demo('file', '--orbit', '1')).rejects.toThrow(/ended with 1:\nThe demo failed: ENOTDIR.*\n$/);
  await expect(demo('none', '--orbit', 'ten')).rejects.toThrow(/ended with 1:\nThe demo failed: --orbit takes .*\n$/);
});

it('serves nine groups exactly what the oracle or the recorded consumer selects', async () => {
  const { out, error } = await demo('groups', '--orbit', '2000', '--webhooks', '329', '--broker', '0');
  expect(error).toBe('');
  // Four groups on each of two logs, and one on the Kafka partition.
  expect(out.match(/ equal$/gm)).toHaveLength(9);
  expect(out).not.toContain('DIFFERS');
});

it('shows a Kafka consumer on a topic and on its view', { timeout: 300_000 }, async () => {
  const { out } = await demo('broker', '--orbit', '100', '--broker', '2000');
  expect(out).toMatch(/\(Kafka\) +orbit +2,000 +[\d,]+ +2,000$/m);
  expect(out).toContain('Through Winnow the consumer received exactly the matching records');
});
