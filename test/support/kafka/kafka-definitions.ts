/** Reads the definitions of Kafka's messages from its own jar. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { inflateRawSync } from 'node:zlib';
import { KAFKA_VERSION, kafkaJars } from './kafka-broker.js';

export interface Field {
  readonly name: string;
  readonly type: string;
  readonly versions: string;
  readonly nullableVersions?: string;
  readonly tag?: number;
  readonly default?: string;
  readonly fields?: readonly Field[];
}

export interface Definition {
  readonly apiKey: number;
  readonly name: string;
  readonly validVersions: string;
  readonly flexibleVersions: string;
  readonly fields: readonly Field[];
  readonly commonStructs?: readonly { readonly name: string; readonly fields: readonly Field[] }[];
}

export function readDefinitions(): ReadonlyMap<string, Definition> {
  const jar = readFileSync(join(kafkaJars(KAFKA_VERSION), `kafka-clients-${KAFKA_VERSION}.jar`));
  const definitions = new Map<string, Definition>();
  for (const { 0: path, 1: name, index } of jar.toString('latin1').matchAll(/common\/message\/(\w+)\.json/g)) {
    // A zip file names each entry twice. The first name stands between the length of an extra field and that field.
    if (definitions.has(name!)) continue;
    const text = inflateRawSync(jar.subarray(index + path.length + jar.readUInt16LE(index - 2))).toString();
    definitions.set(name!, JSON.parse(text.replaceAll(/^\s*\/\/.*$/gm, '')));
  }
  return definitions;
}

/** `range` is like `3`, `3-5`, `3+` or `none`. */
export function covers(range: string, version: number): boolean {
  const [from, to = from] = range.replace('+', '-Infinity').split('-').map(Number);
  return version >= from! && version <= to!;
}
