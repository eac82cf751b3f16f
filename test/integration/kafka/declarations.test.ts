/** Each declared message against the definition in Kafka's own jar, in every version that both know. */
import { expect, it } from 'vitest';
import * as adminMessages from '../../../src/connectors/kafka/protocol/admin-messages.js';
import type { Api } from '../../../src/connectors/kafka/protocol/apis.js';
import * as commitMessages from '../../../src/connectors/kafka/protocol/commit-messages.js';
import type { Lazy, Message } from '../../../src/connectors/kafka/protocol/fields.js';
import * as groupMessages from '../../../src/connectors/kafka/protocol/group-messages.js';
import * as memberMessages from '../../../src/connectors/kafka/protocol/member-messages.js';
import * as messages from '../../../src/connectors/kafka/protocol/messages.js';
import { covers, readDefinitions } from '../../support/kafka/kafka-definitions.js';
import { fuzzSeed } from '../../support/fuzz-mode.js';
import { Seeded } from '../../support/random/seeded.js';
import { Definition } from '../proxy/definitions.js';

const DEFINITIONS = readDefinitions();
const DECLARED = [
  ...[messages, adminMessages, commitMessages, groupMessages, memberMessages].flatMap(Object.values),
  ...groupMessages.MEMBER_APIS.values(),
]
  .filter((one) => typeof one === 'object' && 'api' in one)
  .flatMap(({ api, request, reply }): [string, Api, Message<unknown>][] => [
    [`${api.name}Request`, api, request],
    [`${api.name}Response`, api, reply],
  ]);

/** Decodes the lazy fields, which would otherwise be written as their bytes. */
function decoded(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  if (Array.isArray(value)) return value.map(decoded);
  if ('decode' in value) return { decode: (value as Lazy<unknown>).decode };
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, decoded(member)]));
}

it.each(DECLARED)('%s is read to its end, and written with the same bytes', (name, { oldest, newest }, message) => {
  const random = new Seeded(fuzzSeed(24));
  for (let version = oldest; version <= newest; version += 1) {
    if (!covers(DEFINITIONS.get(name)!.validVersions, version)) continue;
    const definition = new Definition(name, version);
    for (let round = 0; round < 20; round += 1) {
      const sent = definition.encode(definition.random(random));
      const [value, left] = message.split(sent, version);
      const written = Buffer.from(message.write(decoded(value) as object, version));
      expect([written.toString('hex'), left.length], `version ${version}`).toEqual([sent.toString('hex'), 0]);
    }
  }
});
