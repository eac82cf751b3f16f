/** A search for digits prints few numbers, and still finds what the oracle does in each kind of number. */
import avro from 'avsc';
import { expect, it } from 'vitest';
import { loweredIn } from '../../support/filter/languages.js';
import { agreedVerdicts, avroSource } from '../../support/filter/schema-verdicts.js';
import { Seeded } from '../../support/random/seeded.js';

const decimal = (scale: number) => ({ type: 'bytes', logicalType: 'decimal', precision: 20, scale });
const TYPES = {
  long: 'long',
  double: 'double',
  float: 'float',
  cents: decimal(2),
  fine: decimal(9),
  day: { type: 'int', logicalType: 'date' },
  ms: { type: 'long', logicalType: 'timestamp-millis' },
  us: { type: 'long', logicalType: 'timestamp-micros' },
  ns: { type: 'long', logicalType: 'timestamp-nanos' },
  clock: { type: 'long', logicalType: 'time-micros' },
  list: { type: 'array', items: 'long' },
  map: { type: 'map', values: 'double' },
};

function valueOf(kind: string, integer: number, random: Seeded): unknown {
  const fraction = integer / 10 ** random.below(12);
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(BigInt(integer));
  const units = bytes.subarray(Math.abs(integer) < 2 ** 39 ? random.below(4) : 0);
  const special = {
    double: fraction,
    float: fraction,
    cents: units,
    fine: units,
    day: integer % 2 ** 31,
    list: [1, integer],
    map: { a: fraction },
  };
  return special[kind] ?? integer;
}

it.each(Object.entries(TYPES))('agrees with the oracle on a %s', (kind, type) => {
  const random = new Seeded(kind.length);
  const schema = { type: 'record', name: 'R', fields: [{ name: 'a', type }] };
  const writer = avro.Type.forSchema(schema);
  const digits = (length: number) => Array.from({ length }, () => random.pick([0, 0, 1, 2, 9])).join('');
  const verdicts = new Set<string>();
  for (let round = 0; round < 25; round++) {
    const text = digits(3 + random.below(9));
    const around = () =>
      random.pick([1, -1]) *
      Number(`${digits(random.below(3))}${random.chance(0.7) ? text : digits(5)}${digits(random.below(3))}`);
    const records = Array.from(
      { length: 30 },
      () => [writer.toBuffer({ a: valueOf(kind, around() || 1, random) }).toString('hex'), 1] as const,
    );
    const texts = [
      `search("${text}")`,
      `search(["${text}", "${digits(12)}", "abc"])`,
      `search("${text.slice(0, 2)}.${text.slice(2)}")`,
    ];
    const filters = texts.map((one) => loweredIn('cel', one, { codec: 'avro', schemaRefs: [1] }, true));
    for (const verdict of agreedVerdicts(filters, new Map([[1, avroSource(schema)]]), records)) verdicts.add(verdict);
  }
  expect([...verdicts].toSorted()).toEqual(['rejected', 'selected']);
});
