/** A record with typed values that does not match costs no memory. */
import { expect, it } from 'vitest';
import { NO_REASON, outcome, REJECTED } from '../../../../src/core/record/verdict.js';
import { compileProgram } from '../../../../src/engine/filter/compiled/program.js';
import { heapGrowth } from '../../../support/allocation.js';
import { KERNEL_ENGINE } from '../../../support/codec/walker-engines.js';
import { loweredIn } from '../../../support/filter/languages.js';
import { DEFAULT_LIMITS } from '../../../support/filter/program.js';
import { avroSource } from '../../../support/filter/schema-verdicts.js';
import { compiledSchemas } from '../../../support/filter/schemas.js';
import {
  decimalType,
  field,
  join,
  jsonStruct,
  long,
  recordType,
  sized,
  timeType,
  TYPED_PROTOBUF,
  units,
} from '../../../support/random/random-typed.js';
import { debeziumType, floatLE, UUID_BYTES, UUID_TYPE } from '../../../support/random/random-written.js';

const RECORDS = 20_000;
const LATER = 'timestamp("2030-01-01T00:00:00Z")';

it.each([
  {
    codec: 'avro',
    source: avroSource(
      recordType('R', { amount: decimalType(2), wide: decimalType(18), at: timeType('timestamp-nanos') }),
    ),
    payload: join(
      Buffer.alloc(5),
      sized(units(4058n)),
      sized(units(10n ** 20n + 1n)),
      long(1_767_225_600n * 10n ** 9n),
    ),
    text: `amount > 50 || wide < 10.5 || amount * 2 == 1.5 || double(amount) < 1.0 || at > ${LATER} || at - at > duration("1s")`,
  },
  {
    codec: 'avro',
    source: avroSource(
      recordType('R', { body: 'bytes', price: 'float', id: UUID_TYPE, at: debeziumType('string', 'ZonedTimestamp') }),
    ),
    payload: join(
      Buffer.alloc(5),
      sized(Buffer.from('{"a":1}')),
      floatLE(19.99),
      UUID_BYTES,
      sized(Buffer.from('2026-01-01T00:00:00Z')),
    ),
    text: `string(body) == "" || json(body).a == 2 || price < 19.99 || price * 2 < 1.5 || id == "" || at > ${LATER} || search("zq")`,
  },
  {
    codec: 'protobuf',
    source: TYPED_PROTOBUF,
    payload: join(
      Buffer.alloc(6),
      field(1, field(1, units(4058n)), field(3, 2n)),
      field(2, field(1, 1_767_225_600n)),
      field(4, 2n),
      field(5, field(1, 'north')),
      field(8, jsonStruct({ a: [1] })),
    ),
    text: `amount > 50 || at > ${LATER} || status == "OPEN" || status == 1 || region.startsWith("s") || count == 1 || meta.a.exists(n, n > 1)`,
  },
] as const)(
  'typed $codec values allocate nothing',
  ({ codec, source, payload, text }) => {
    const filter = loweredIn('cel', text, { codec, schemaRefs: [0] });
    const schemas = compiledSchemas(new Map([[0, source]]));
    const program = compileProgram([filter], KERNEL_ENGINE.programInputs(DEFAULT_LIMITS), { schemas });
    KERNEL_ENGINE.stage.set(payload);
    let rejected = 0;
    const growth = heapGrowth(() => {
      rejected = 0;
      for (let record = 0; record < RECORDS; record++) {
        program.begin(KERNEL_ENGINE.stage, 0, payload.length, 0, 0);
        if (program.evaluate(0) === outcome(REJECTED, NO_REASON)) rejected += 1;
      }
    });
    expect(rejected).toBe(RECORDS);
    expect(growth).toBeLessThan(RECORDS);
  },
  120_000,
);
