/** Our parsers against those of Java and Kafka, on random input. */
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { parseClientFile } from '../../../src/config/client-file/formats.js';
import { parseJaas } from '../../../src/config/client-file/jaas.js';
import { spawnJavaProgram } from '../../support/kafka/java.js';
import { KAFKA_VERSION, kafkaJars } from '../../support/kafka/kafka-broker.js';

function textOf(pieces: readonly string[], maxLength: number): fc.Arbitrary<string> {
  return fc.string({ unit: fc.constantFrom(...pieces), maxLength, size: 'max' });
}

/** Returns each input with what Java and we make of it. Null is a refusal. */
async function compare(kind: string, inputs: readonly string[], parse: (input: string) => Map<string, string>) {
  const java = spawnJavaProgram(kafkaJars(KAFKA_VERSION), join(import.meta.dirname, 'ReadSettings.java'), [kind]);
  java.stdin!.end(inputs.map((input) => `${Buffer.from(input).toString('base64')}\n`).join(''));
  const lines = (await text(java.stdout!)).split('\n');
  return inputs.map((input, at) => {
    const theirs: unknown = JSON.parse(lines[at]!);
    try {
      return { input, theirs, ours: Object.fromEntries(parse(input)) };
    } catch (thrown) {
      if ((thrown as { code?: string }).code !== 'invalid_request') throw thrown;
      return { input, theirs, ours: null };
    }
  });
}

it('reads and refuses the same files as java.util.Properties', async () => {
  const pieces = [...'\\\\\n\n\r \t\f\v=:#!abnt0"ä\u0085\u2028', '\r\n', '\\\n', '\\\r\n', '\\u00e4', '\\u003D', 'u00'];
  const inputs = await fc.sample(textOf(pieces, 24), { numRuns: 20_000 });
  const results = await compare('properties', inputs, (input) =>
    parseClientFile(Buffer.from(input), 'client.properties'),
  );
  for (const { input, ours, theirs } of results) expect({ input, read: ours }).toEqual({ input, read: theirs });
});

it('gets the same options from every JAAS line that Kafka takes', async () => {
  const quoted = fc.tuple(fc.constantFrom('"', "'"), textOf([...'\\\\"\'anv0378 ;=/*#ä€\t\n'], 6));
  const value = fc.oneof(
    quoted.map(([quote, inside]) => quote + inside + quote),
    textOf([...'aZ09-_$.*ä€@/'], 4),
  );
  const gap = fc.constantFrom(' ', ' ', '', '\t', '\n', ' /* a="b" */ ', ' // c\n');
  const option = fc.tuple(
    gap,
    fc.constantFrom('username', 'oauth.client.id', '"a b"'),
    gap,
    fc.constant('='),
    gap,
    value,
  );
  const lines = fc
    .array(option, { minLength: 1, maxLength: 2 })
    .map((all) => `a.Module Required ${all.flat().join('')};`);
  const results = await compare(
    'jaas',
    await fc.sample(lines, { numRuns: 10_000 }),
    (input) => parseJaas(input).options,
  );
  const taken = results.filter(({ theirs }) => theirs !== null);
  expect(taken.length).toBeGreaterThan(3000);
  for (const { input, ours, theirs } of taken) expect({ input, read: ours }).toEqual({ input, read: theirs });
});
