/**
 * Runs one slice of `fields` (docs/contract/logs.md §7 "Fields"): a pass that reads each record as a CEL filter would,
 * and counts what it has. No record stops it. The key and the headers count even if the payload doesn't decode.
 */
import { deserialize, serialize } from 'node:v8';
import type { RecordDecoders } from '../../codec/schema-decoders.js';
import type { DescribePath } from '../../codec/schema-shape.js';
import type { Value } from '../../codec/value.js';
import { schemaMembers } from '../../../core/record/fault-advice.js';
import { FAULT, MALFORMED, NO_REASON, type Outcome, outcome, REASON_NAMES } from '../../../core/record/verdict.js';
import { type Reason, SCHEMA_PENDING, SELECTED } from '../../../core/record/verdict.js';
import { type EvaluationLimits, limitsFor, type LoweredFilter } from '../../filter/ir.js';
import type { Datum } from '../../filter/reference/decode-by-schema.js';
import { findFaultCause } from '../../filter/reference/fault-cause.js';
import { RecordValues } from '../../filter/reference/record-values.js';
import { RECORD_KEY_HEADER } from '../../../core/record/record-marks.js';
import type { FieldsReply } from '../../../api/browse/fields.js';
import type { CompiledScan } from '../compile/compile.js';
import { sharedDecoders } from '../compile/payload-decoders.js';
import type { SliceRunner } from '../slice.js';
import type { ExplainReply, FieldsTask, WorkerReply } from '../task.js';
import { type Declarations, declare, withDeclarations } from './declared-fields.js';
import { ExplainingProgram } from './explaining-program.js';
import { type Counts, countValue } from './field-counts.js';
import { explainSlice, progressMembers } from './preview.js';

/** A binary key can look as if it began with a schema id. After this many registry lookups, keys stay undecoded. */
const KEY_SCHEMAS_MAX = 16;

const DECODED_KEY = 'decoded(record.key)';

/** The most schemas whose declarations are reported, as each costs a walk over all paths. All records still count. */
const DECLARING_SCHEMAS_MAX = 32;

interface FieldsFound extends Counts {
  readonly declared: Declarations;
  /** By schema: how many paths had been counted when its declarations were last read. */
  readonly askedAt: Map<string, number>;
  /** The number of records with paths beyond the limits. */
  withMore: number;
  readonly undecoded: Record<string, FieldsReply['undecoded'][number]>;
  /** The schemas that were looked up for keys. */
  readonly keySchemas: Set<Datum['name']>;
}

/** The schemas seen in one slice, each with the root that it describes: the payload or the decoded key. */
type SliceSchemas = Map<string, readonly [owner: string, describe: DescribePath]>;

/** Runs one slice. Never throws. */
export function fieldsSlice(runner: SliceRunner, task: FieldsTask): WorkerReply<ExplainReply<Uint8Array, FieldsReply>> {
  const found: FieldsFound = task.found
    ? deserialize(task.found)
    : {
        roots: new Map(),
        paths: 0,
        undecoded: {},
        withMore: 0,
        keySchemas: new Set(),
        askedAt: new Map(),
        declared: { fields: new Map(), textLength: 0 },
      };
  const met: SliceSchemas = new Map();
  const addDeclarations = (): FieldsFound => {
    for (const [name, [owner, describe]] of met) {
      if (found.askedAt.get(name) !== found.paths) declare(found, found.declared, owner, describe);
      found.askedAt.set(name, found.paths);
    }
    return found;
  };
  let compiled: CompiledScan;
  return explainSlice(runner, task.slice, {
    get found() {
      return serialize(addDeclarations());
    },
    entry: (entry) => entry,
    program(scan) {
      compiled = scan;
      const { lowered } = scan.entries[0]!;
      return new FieldsProgram(lowered, scan.schemas, found, met, runner.compiler.limits);
    },
    answer: (state) => ({
      ...progressMembers(compiled.spec, state),
      ...withDeclarations(addDeclarations(), found.declared),
      undecoded: Object.values(found.undecoded),
      records_with_more: found.withMore,
    }),
  });
}

class FieldsProgram extends ExplainingProgram {
  private readonly filter: LoweredFilter;
  private readonly decoders: RecordDecoders;
  /** Identifies the schema registry. A sample taken from the command line can span several registries. */
  private readonly origin: string;
  private readonly found: FieldsFound;
  private readonly met: SliceSchemas;

  constructor(
    filter: LoweredFilter,
    schemas: CompiledScan['schemas'],
    found: FieldsFound,
    met: SliceSchemas,
    limits: EvaluationLimits,
  ) {
    super(limits);
    this.filter = filter;
    this.decoders = sharedDecoders(schemas)(filter);
    this.origin = schemas.options.origin;
    this.found = found;
    this.met = met;
  }

  evaluate(): Outcome {
    const { filter, record, found } = this;
    const headers = record.headers('all');
    if (headers === undefined) {
      this.noteUndecoded(MALFORMED, 'the headers are malformed');
      return outcome(SELECTED, NO_REASON);
    }
    const reading = new RecordValues(filter, this.decoders, limitsFor(filter, this.limits), headers, record).shown;
    const { datum } = reading;
    const key = found.keySchemas.size < KEY_SCHEMAS_MAX ? reading.keyDatum : null;
    if (isPending(key)) found.keySchemas.add(key!.name);
    if (isPending(datum) || isPending(key)) return outcome(FAULT, SCHEMA_PENDING);
    const values = new Map<string, Value | Uint8Array | undefined>();
    if (datum?.decoded.ok === false)
      this.noteUndecoded(datum.decoded.reason, findFaultCause(reading).detail, datum.name);
    else values.set('payload', datum && datum.decoded.value).set('record.schema', datum?.writer?.typeName);
    const header = (name: string) => (reading.find({ from: 'header', key: name }) as { subject: Value }).subject;
    const names = [...headers.keys()].filter((name) => name !== RECORD_KEY_HEADER || !record.key);
    const plainKey = reading.findInput({ from: 'record', field: 'key' }) as { subject: Value };
    if (record.key) values.set(...keyField(record.key, key, plainKey.subject));
    values.set('headers', new Map(names.map((name) => [name, header(name)])));
    const counted = [...values].map(([owner, value]) => value === undefined || countValue(found, owner, value));
    if (counted.includes(false)) found.withMore += 1;
    this.noteSchema('payload', datum);
    this.noteSchema(DECODED_KEY, key);
    return outcome(SELECTED, NO_REASON);
  }

  private noteSchema(owner: string, datum: Datum | null): void {
    if (datum?.writer?.describe === undefined) return;
    const { askedAt } = this.found;
    const name = `${owner} ${this.origin} ${datum.name} ${datum.writer.typeName}`;
    if (!askedAt.has(name) && askedAt.size < DECLARING_SCHEMAS_MAX) askedAt.set(name, -1);
    if (askedAt.has(name)) this.met.set(name, [owner, datum.writer.describe]);
  }

  private noteUndecoded(code: Reason, detail: string | undefined, schema?: Datum['name']): void {
    const reason = REASON_NAMES[code];
    this.found.undecoded[reason] ??= { reason, records: 0, ...(detail && { detail }), ...schemaMembers(schema) };
    this.found.undecoded[reason].records += 1;
  }
}

export function isPending(datum: Datum | null): boolean {
  return datum?.decoded.ok === false && datum.decoded.reason === SCHEMA_PENDING;
}

/** Returns the most readable CEL expression for a record key, and its value. `stored` is the key as text or bytes. */
function keyField(bytes: Uint8Array, datum: Datum | null, stored: Value): [string, Value] {
  if (datum?.decoded.ok && (datum.name !== undefined || datum.decoded.value instanceof Map))
    return [DECODED_KEY, datum.decoded.value];
  // No text begins with a zero byte, but most of Kafka's integers do.
  if (bytes[0] !== 0 || (bytes.length !== 4 && bytes.length !== 8)) return ['record.key', stored];
  return ['bigEndian(record.key)', bytes.reduce((sum, byte) => sum * 256n + BigInt(byte), 0n)];
}
