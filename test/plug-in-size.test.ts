/** The guide for brokers promises that calling Winnow takes one short file, and only a WebSocket library. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

it.each([
  ['examples/aedes/channel.ts', []],
  ['examples/nats/channel.go', ['github.com/coder/websocket', 'github.com/coder/websocket/wsjson']],
])('%s has at most 60 lines of 120 characters, and no library but %j', (path, libraries) => {
  const text = readFileSync(new URL(`../${path}`, import.meta.url), 'utf8');
  const lines = text.trimEnd().split('\n');
  expect(lines.length).toBeLessThanOrEqual(60);
  expect(lines.filter((line) => line.length > 120)).toEqual([]);
  expect(text.match(/(?<=^\t")\w+\.[^"]+|(?<=\b(?:from|import) ')[^']+/gm) ?? []).toEqual(libraries);
});
