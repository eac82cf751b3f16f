/**
 * Clients and commands up to 0.5.0 decide by some phrases in a service's messages, and alerts name two log lines. Without
 * them, such a client may advise skipping a sound record, or show a user name. Reword only around them.
 */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const PHRASES: Readonly<Record<string, readonly string[]>> = {
  'codec/fitting-codec.ts': [
    'AWS Glue',
    ': use the codec ${',
    ': use the codec text',
    ', use the codec text',
    'if the payload is Avro or Protobuf',
  ],
  'codec/json/decode.ts': [
    '`byte ${',
    'the JSON is cut off',
    'half of a surrogate pair',
    'must be escaped',
    'unknown escape',
    'JSON has no NaN',
    'JSON has no comments',
    'JSON writes',
    'JSON needs',
    'is compressed with',
  ],
  'core/record/diagnosis.ts': ['was not looked up, because too many other records named unknown schemas'],
  'filter/oracle/decode-by-schema.ts': [
    'use the codec auto',
    'give a schema registry or a schema folder',
    'is not in schema_refs',
    "the schema registry doesn't have",
    'the schema registry is AWS Glue',
    'is not in the request or the schema folder',
  ],
  'filter/oracle/fault-cause.ts': ['`in the key,', 'is encrypted by a rule of schema', 'is compressed with'],
  'filter/oracle/record-values.ts': ['is compressed with'],
  'registry/glue-api.ts': ['Glue has no schema', 'the schema registry is AWS Glue'],
  'scan/compile/payload-decoders.ts': ["can't read the record's schema"],
  'scan/compile/schema-cache.ts': ['is encrypted by a rule of schema'],
  'scan/fault-detail.ts': ['the payload seems to be in another format'],
  'scan/output.ts': ['in the key,'],
  'segment/compressed-payload.ts': ['is compressed with'],
  'filter/dialect/cel/hints/suspects.ts': [', but is ${', "'compared with'", "'used as'"],
  'catalog/views/views.ts': ['`There is no view ${JSON.stringify(name)}.'],
  'http/app.ts': ["'Unknown path"],
  'http/route.ts': ['`Unknown query parameter'],
  'wire/check.ts': ['`${name} is not a known member', '`${unknown} is not a known member', "'The body'"],
  'kafka/client/refusal-reason.ts': ["'refuses the user'", "'or the password'", "'The broker says:'"],
  'listener/fetch/serving.ts': ['`view ${'],
  'listener/floors/floors.ts': ['a group may skip matches'],
  'service.ts': ['the catalog is new'],
};

const COMMENT_LINE = /^\s*(\/\/|\/?\*).*/gm;

it.each(Object.entries(PHRASES))('%s keeps the phrases that earlier releases look for', (file, phrases) => {
  const code = readFileSync(new URL(`../../src/${file}`, import.meta.url), 'utf8').replaceAll(COMMENT_LINE, '');
  expect(phrases.filter((phrase) => !code.includes(phrase))).toEqual([]);
});
