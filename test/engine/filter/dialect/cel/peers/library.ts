/**
 * Asks the evaluator of `@bufbuild/cel` for the result of a condition. It needs no other program, so it runs in CI.
 *
 * The grammar avoids three of its differences: it orders strings by UTF-16 unit, rounds an integer to compare it with a
 * double, and reads `timestamp(integer)` as milliseconds. It also has no optionals, and no `string` of a list or an object.
 */
import { celEnv, celFunc, type CelInput, CelScalar, isCelError, listType, mapType, parse, plan } from '@bufbuild/cel';
import { strings } from '@bufbuild/cel/ext';
import { fromBinary } from '@bufbuild/protobuf';
import { valueOf } from '../../../../../support/filter/language-differential.js';
import type { PeerValue, Question } from './compare.js';
import { messageTypeOf, type PeerRecord, REGISTRY } from './records.js';

const { BOOL, DOUBLE, DYN, INT, NULL, STRING } = CelScalar;

const MIXED: Record<string, (a: number, b: number) => number> = {
  '_+_': (a, b) => a + b,
  '_-_': (a, b) => a - b,
  '_*_': (a, b) => a * b,
  '_/_': (a, b) => a / b,
};

/** JavaScript ignores white space around a number, and CEL doesn't. */
function numeral(text: string): string {
  if (text === '' || text !== text.trim() || Number.isNaN(Number(text))) throw new Error('not a number');
  return text;
}

const ENV = celEnv({
  registry: REGISTRY,
  funcs: [
    ...strings,
    // The contract adds arithmetic between integers and doubles.
    ...Object.entries(MIXED).flatMap(([name, apply]) => [
      celFunc(name, [INT, DOUBLE], DOUBLE, (a, b) => apply(Number(a), b)),
      celFunc(name, [DOUBLE, INT], DOUBLE, (a, b) => apply(a, Number(b))),
    ]),
    // By the contract, `+` doesn't join two fields, and those lists are empty. The library's macros append with it.
    celFunc('_+_', [listType(DYN), listType(DYN)], listType(DYN), (left, right) => {
      if (right.size === 0) throw new Error('no such overload');
      return [...left, ...right];
    }),
    // The library reads "" as 0 and "a" as NaN, and takes a key whose value is null for absent.
    celFunc('int', [STRING], INT, (text) => BigInt(numeral(text))),
    celFunc('double', [STRING], DOUBLE, (text) => Number(numeral(text))),
    // The library also reads an integer as a duration.
    celFunc('duration', [INT], DYN, () => {
      throw new Error('no such overload');
    }),
    celFunc('@in', [STRING, mapType(DYN, DYN)], BOOL, (key, map) => map.get(key) !== undefined),
    // As in cel-go, no map has a key that is null, a list or a map.
    ...[NULL, listType(DYN), mapType(DYN, DYN)].map((key) =>
      celFunc('@in', [key, mapType(DYN, DYN)], BOOL, () => false),
    ),
  ],
});

/** Makes the library's `has` see a null value too. */
function forLibrary(text: string): string {
  return text.replaceAll(/has\(([\w.]+)\.(\w+)\)/g, '($& || type($1) == map && "$2" in $1)');
}

export function askLibrary({ text, record }: Question): PeerValue {
  const headers = Object.entries(record.headers).map(
    ([key, value]) => [key, typeof value === 'number' ? BigInt(value) : value] as const,
  );
  const scope = { ...variablesOf(record), headers: new Map(headers) };
  const result = plan(ENV, parse(record.format === 'json' ? forLibrary(text) : text))(scope);
  if (isCelError(result)) return { type: 'error', text: result.message };
  return typeof result === 'boolean' ? { type: 'bool', text: String(result) } : { type: 'dyn', text: '' };
}

/** Returns the payload, and each of its fields. */
function variablesOf({ format, payload: bytes }: PeerRecord): Record<string, CelInput> {
  if (format === 'json') {
    const payload = valueOf(bytes) as unknown as Map<string, CelInput>;
    return { ...Object.fromEntries(payload), payload };
  }
  const type = REGISTRY.getMessage(messageTypeOf(format))!;
  const payload = fromBinary(type, bytes);
  const fields = type.fields.map(({ name }) => [name, plan(ENV, parse(`payload.${name}`))({ payload })]);
  return { ...Object.fromEntries(fields), payload };
}
