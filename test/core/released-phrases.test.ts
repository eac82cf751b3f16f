/**
 * Clients and commands up to 0.5.0 decide by some phrases in a service's messages, and alerts name two log lines. Without
 * them, such a client may advise skipping a sound record, or show a user name. Reword only around them.
 */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const PHRASES: Readonly<Record<string, readonly string[]>> = {
  'engine/codec/fitting-codec.ts': [
    'AWS Glue',
    ': use the codec ${',
    ': use the codec text',
    ', use the codec text',
    'if the payload is Avro or Protobuf',
  ],
  'engine/codec/json/decode.ts': [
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
  'engine/filter/reference/decode-by-schema.ts': [
    'use the codec auto',
    'give a schema registry or a schema folder',
    'is not in schema_refs',
    "the schema registry doesn't have",
    'the schema registry is AWS Glue',
    'is not in the request or the schema folder',
  ],
  'engine/filter/reference/fault-cause.ts': ['`in the key,', 'is encrypted by a rule of schema', 'is compressed with'],
  'engine/filter/reference/record-values.ts': ['is compressed with'],
  'connectors/registry/glue-api.ts': ['Glue has no schema', 'the schema registry is AWS Glue'],
  'engine/scan/compile/payload-decoders.ts': ["can't read the record's schema"],
  'engine/scan/compile/schema-cache.ts': ['is encrypted by a rule of schema'],
  'engine/scan/fault-detail.ts': ['the payload seems to be in another format'],
  'engine/scan/output.ts': ['in the key,'],
  'engine/segment/compressed-payload.ts': ['is compressed with'],
  'engine/filter/dialect/cel/hints/suspects.ts': [', but is ${', "'compared with'", "'used as'"],
  'server/catalog/views/views.ts': ['`There is no view ${JSON.stringify(name)}.'],
  'server/http/app.ts': ["'Unknown path"],
  'server/http/route.ts': ['`Unknown query parameter'],
  'api/check.ts': ['`${name} is not a known member', '`${unknown} is not a known member', "'The body'"],
  'connectors/kafka/client/refusal-reason.ts': ["'refuses the user'", "'or the password'", "'The broker says:'"],
  'views/proxy/fetch/serving.ts': ['`view ${'],
  'views/proxy/floors/floors.ts': ['a group may skip matches'],
  'app/service.ts': ['the catalog is new'],
};

const COMMENT_LINE = /^\s*(\/\/|\/?\*).*/gm;

it.each(Object.entries(PHRASES))('%s keeps the phrases that earlier releases look for', (file, phrases) => {
  const code = readFileSync(new URL(`../../src/${file}`, import.meta.url), 'utf8').replaceAll(COMMENT_LINE, '');
  expect(phrases.filter((phrase) => !code.includes(phrase))).toEqual([]);
});
