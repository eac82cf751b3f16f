/** Builds one block of the column cache (`block.ts`), record by record, from the values that a program extracts. */
import { BLOCK_COLUMNS_MAX, BLOCK_FRAME_BYTES_MAX, BLOCK_ROWS_MAX } from './limits.js';
import type { SchemaFinder } from '../../codec/schema-source.js';
import { MATCH } from '../../../core/record/truth.js';
import { NO_REASON } from '../../../core/record/verdict.js';
import type { FamilySchema, ProgramDeps } from '../../filter/compiled/deps.js';
import { compileProgram, type InspectableProgram } from '../../filter/compiled/program.js';
import { BROKEN_HEADERS, ValueReader } from '../../filter/compiled/value-reader.js';
import type { Leaf } from '../../filter/ir.js';
import type { Frame } from '../../segment/frame.js';
import { type Block, CODE_BROKEN_HEADERS, CODE_NOT_KEPT, encodeBlock } from './block.js';
import { RowSchemas, type SchemaHashes, UsedSchema } from './column-schemas.js';
import { Dictionary } from './dictionary.js';
import { IntegerList } from './packed-integers.js';
import type { ColumnPlan, PlannedColumn } from './plan.js';
import { type Detail, ValueWriter } from './value-bytes.js';

interface RecordedColumn {
  readonly name: string;
  readonly detail: Detail;
  readonly reader: ValueReader;
  readonly dictionary: Dictionary;
  readonly codes: IntegerList;
  /** Shared by the columns that read the payload in the same way, because only the first of them parses it. */
  readonly lookup: UsedSchema;
  readonly schemas: RowSchemas;
}

export interface Recording extends SchemaHashes {
  readonly program: InspectableProgram;
  /** Makes the program note its schema lookups in `lookup` from now on. */
  noteLookupsIn(lookup: UsedSchema): void;
}

/** The largest step between offsets that can be packed. */
const OFFSET_STEP_MAX = 2 ** 31 - 1;

/**
 * Compiles the program that extracts the column values. The scan's own program won't do: it decompresses only what its
 * filters need, and a column serves other filters too.
 */
export function compileRecording<Schema extends FamilySchema>(
  { columns }: ColumnPlan,
  deps: ProgramDeps<Schema>,
  finder: SchemaFinder<Schema> & SchemaHashes,
): Recording {
  const filters = columns.map((column) => ({ ...column.filter, root: leafThatReads(column) }));
  let lookup: UsedSchema | undefined;
  const named: typeof finder.named = (name, kind) => {
    lookup?.note(name, kind);
    return finder.named(name, kind);
  };
  return {
    program: compileProgram(filters, deps, { finder: { ...finder, named }, isIndexed: false }),
    noteLookupsIn: (next) => void (lookup = next),
    hashOf: finder.hashOf,
  };
}

/** Returns a dummy leaf that makes the program extract the column's value. The leaf is never evaluated. */
function leafThatReads({ source, detail }: PlannedColumn): Leaf {
  if (source === null) return { node: 'constant', source: { from: 'payload', path: [] }, truth: MATCH };
  if (source.from === 'header' || detail === 'presence') return { node: 'presence', source, wanted: true };
  return { node: 'expression', inputs: [source], term: { term: 'input', index: 0 }, workMax: 0, text: '' };
}

export class BlockRecorder {
  private lastOffset = -1;
  private lastPosition = 0;
  private firstOffset = 0;
  private firstPosition = 0;
  private frameBytes = 0;
  private readonly offsetSteps = new IntegerList();
  private readonly positionSteps = new IntegerList();
  private readonly frameLengths = new IntegerList();
  private readonly columns: readonly RecordedColumn[];
  private readonly writer = new ValueWriter();
  private readonly recording: Recording;

  constructor(plan: ColumnPlan, recording: Recording) {
    const { places } = recording.program;
    const lookups = new Map<object | null, UsedSchema>();
    this.recording = recording;
    this.columns = plan.columns.map(({ name, detail, filter, source }) => {
      const reader = new ValueReader(places, filter, source);
      const lookup = lookups.getOrInsert(reader.isHeader ? null : places.payloadOf(filter), new UsedSchema());
      const schemas = new RowSchemas(recording);
      return { name, detail, reader, dictionary: new Dictionary(), codes: new IntegerList(), lookup, schemas };
    });
  }

  get count(): number {
    return this.frameLengths.count;
  }

  /** Adds the program's current record. Returns false if the block has to end before it. */
  add(frame: Frame, position: number): boolean {
    const { count } = this;
    const length = frame.frameEnd - frame.frameStart;
    if (count === BLOCK_ROWS_MAX || this.frameBytes > BLOCK_FRAME_BYTES_MAX) return false;
    if (count > 0 && frame.offset - this.lastOffset > OFFSET_STEP_MAX) return false;
    this.addCodes();
    if (count === 0) {
      this.firstOffset = frame.offset;
      this.firstPosition = position;
    } else {
      this.offsetSteps.push(frame.offset - this.lastOffset);
      this.positionSteps.push(position - this.lastPosition);
    }
    this.frameLengths.push(length);
    this.frameBytes += length;
    this.lastOffset = frame.offset;
    this.lastPosition = position;
    return true;
  }

  /** Encodes the block. It takes over the other columns of the `earlier` one, if that has the same rows. */
  finish(earlier: Block | undefined): Uint8Array {
    const made = this.columns.map(({ name, codes, dictionary, schemas }) => ({
      name,
      codes: codes.pack(),
      ...dictionary.pack(),
      ...schemas.pack(),
    }));
    const others = earlier?.frameLengths.count === this.count ? earlier.columns : [];
    const kept = others.filter(({ name }) => made.every((column) => column.name !== name));
    return encodeBlock({
      firstOffset: this.firstOffset,
      firstPosition: this.firstPosition,
      offsetSteps: this.offsetSteps.pack(),
      positionSteps: this.positionSteps.pack(),
      frameLengths: this.frameLengths.pack(),
      columns: [...made, ...kept].slice(0, BLOCK_COLUMNS_MAX),
    });
  }

  private addCodes(): void {
    const { columns, writer } = this;
    for (let at = 0; at < columns.length; at++) columns[at]!.lookup.clear();
    for (let at = 0; at < columns.length; at++) {
      const { reader, detail, dictionary, codes, lookup, schemas } = columns[at]!;
      this.recording.noteLookupsIn(lookup);
      const result = reader.read();
      const schemaCode = result === NO_REASON ? schemas.codeOf(lookup) : undefined;
      schemas.codes.push(schemaCode ?? 0);
      if (schemaCode !== undefined) {
        writer.write(reader, detail);
        codes.push(dictionary.codeOf(writer.bytes, writer.length));
      } else {
        codes.push(result === BROKEN_HEADERS ? CODE_BROKEN_HEADERS : CODE_NOT_KEPT);
      }
    }
  }
}
