/** Consumers have stored the hashes of each release. Its `winnow grep --json --raw` made the records in its `hashes.json`. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { fileNameOf } from '../../../src/engine/source/files/segment-name.js';
import { winnow } from '../../support/command.js';
import { kafkaBatch, type KafkaRecordInput } from '../../support/kafka/kafka-writer.js';
import { MockRegistry } from '../../support/mock-registry.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';

/** The key and the payload are in base64. The header's name is `h`. */
interface Parts {
  readonly key?: string;
  readonly header?: string;
  readonly payload: string;
}

interface Recorded {
  readonly secret: string;
  readonly hash: string;
  readonly context?: string;
  readonly schemas: { id: number; schema: string; schemaType?: string }[];
  readonly records: { name: string; stored: Parts; delivered: Parts }[];
}

function recordOf({ key, header, payload }: Parts): KafkaRecordInput {
  return {
    key: key === undefined ? null : Buffer.from(key, 'base64'),
    headers: header === undefined ? [] : [['h', header]],
    value: Buffer.from(payload, 'base64'),
  };
}

describe.each(['0.4.0', '0.5.0', '0.6.0'])('release %s', (release) => {
  const { secret, hash, context, schemas, records }: Recorded = JSON.parse(
    readFileSync(join(import.meta.dirname, `../../fixtures/release-${release}/hashes.json`), 'utf8'),
  );
  let registry: MockRegistry;
  let printed: Parts[];

  beforeAll(async () => {
    registry = await new MockRegistry().start();
    for (const { id, schema, schemaType } of schemas) registry.add(id, schema, [], schemaType);
    const folder = newFolder();
    writeUnder(
      folder,
      `ids-0/${fileNameOf(0)}`,
      kafkaBatch({ records: records.map(({ stored }) => recordOf(stored)) }),
    );
    vi.stubEnv('WINNOW_VIEWS_HASH_SECRET', secret);
    const flags = ['--json', '--raw', '--hash', hash, '--schema-registry', registry.url];
    if (context !== undefined) flags.push('--hash-context', context);
    const { out } = await winnow(['grep', 'true', 'ids-0', ...flags], '', folder);
    const rows = Array.from(out.matchAll(/.+/g), ([line]) => JSON.parse(line));
    printed = rows.map((row) => ({
      key: row.key ?? undefined,
      header: row.headers_text?.h,
      payload: row.payload_base64,
    }));
  });

  afterAll(async () => {
    vi.unstubAllEnvs();
    await registry.stop();
    removeFolders();
  });

  it.for(records.map((record, at) => ({ ...record, at })))('$name has the same hash', ({ stored, delivered, at }) => {
    expect(delivered).not.toEqual(stored);
    expect(printed[at]).toEqual(delivered);
  });
});
