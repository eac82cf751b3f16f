/**
 * Edits a Debezium change event in Avro, so that the result is still valid for the writer's schema. String lengths and
 * union indexes are doubled when written, which is Avro's zigzag encoding of a non-negative number.
 */
import type { RootedAvro } from '../../codec/schema-roots.js';
import { type Plan, planOf } from '../avro/plan.js';
import { AvroReader } from '../avro/reader.js';
import { writeVarint } from '../binary-cursor.js';
import { KEPT } from '../field-rule.js';
import type { Splice } from '../splice.js';
import type { ValueRewriter } from '../value-rewriter.js';
import { cannotEdit, type Edit, type FieldEdits } from './event-edit.js';

export function avroEventEditor(schema: RootedAvro, edits: FieldEdits, out: Splice, maxDepth: number): ValueRewriter {
  const reader = new AvroReader({ out, maxDepth, repairs: true });

  const value = (name: string, plan: Plan, edit: Edit | undefined, depth: number): void => {
    if (edit === undefined || plan.kind === 'null') return reader.skipValue(plan, depth);
    const { type } = plan;
    const becomesNull = type.kind === 'union' && (edit === 'dropRow' || edit === 'clear');
    const nullBranch = becomesNull ? type.branches.findIndex(({ kind }) => kind === 'null') : -1;
    if (nullBranch >= 0) return replace(plan, depth, nullBranch);
    if (type.kind === 'union') return value(name, reader.branchOf(plan), edit, depth + 1);
    if (typeof edit === 'object') {
      if (type.kind === 'map') cannotEdit(name);
      if (type.kind !== 'record') return reader.skipValue(plan, depth);
      const plans = reader.fieldsOf(plan);
      return type.fields.forEach((field, at) => value(field.name, plans[at]!, edit.get(field.name), depth + 1));
    }
    if (type.kind !== 'string' || edit === 'dropRow') cannotEdit(name);
    replace(plan, depth, edit === 'clear' ? 0 : 1);
    if (edit !== 'clear') out.byte(edit.charCodeAt(0));
  };

  const replace = (plan: Plan, depth: number, lengthOrIndex: number): void => {
    const start = reader.at;
    reader.skipValue(plan, depth);
    reader.cut(start);
    writeVarint(out, 2 * lengthOrIndex);
  };

  return {
    get isRepaired(): boolean {
      return reader.isRepaired;
    },
    rewrite(bytes, start, end) {
      reader.begin(bytes, start, end);
      try {
        value('payload', planOf(schema.root, KEPT), edits, 0);
        reader.expectEnd();
        reader.flush();
      } finally {
        reader.release();
      }
    },
  };
}
