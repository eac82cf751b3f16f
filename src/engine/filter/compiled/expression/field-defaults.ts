/**
 * Gives an expression the default of an unset Protobuf field that has presence, as for `i.discount` in a loop. The
 * payload's tape lacks such a field. So each default is written once to a tape of its own, which lives with its schema.
 */
import { Adapter } from '../../../codec/adapter.js';
import type { Value } from '../../../codec/value.js';
import type { FieldRules } from '../../../../core/record/meaning.js';
import { newMemory, ValueTape } from '../../../../core/record/value-tape.js';
import { type ProgramRecord, Texts } from '../record.js';
import { IS_ABSENT, type Operand } from './operand.js';
import { TermCells } from './term-cells.js';
import type { TextArena } from './term-texts.js';

const NO_RECORD = { bytes: new Uint8Array(0) } as ProgramRecord;
const FIRST_CELLS = 4;

export class FieldDefaults {
  private readonly arena: TextArena;
  private readonly known = new WeakMap<FieldRules, Map<string, TermCells>>();

  constructor(arena: TextArena) {
    this.arena = arena;
  }

  valueOf(fields: FieldRules, name: string, out: Operand): Operand {
    const value = fields.defaultOf(name) as Value | undefined;
    if (value === undefined) return IS_ABSENT;
    const byName = this.known.get(fields) ?? this.known.set(fields, new Map()).get(fields)!;
    return (byName.get(name) ?? byName.set(name, this.cellsOf(value)).get(name)!).value(0, out);
  }

  private cellsOf(value: Value): TermCells {
    const adapter = new Adapter([[]], { maxPayloadBytes: 0, maxDepth: 0 }, []);
    const cells = new TermCells(new ValueTape(newMemory(FIRST_CELLS)), this.arena);
    adapter.take({ ok: true, value }, 0);
    adapter.writeTape(cells.tape, NO_RECORD.bytes, 0);
    cells.texts = new Texts(NO_RECORD, adapter);
    return cells;
  }
}
