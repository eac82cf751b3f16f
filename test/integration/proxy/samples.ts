/** Writes sample messages from the definitions in Kafka's own jar, as a second opinion on the proxy's layouts. */
import { RawWriter } from '../../support/kafka/raw-writer.js';
import { covers, type Definition, type Field } from '../../support/kafka/kafka-definitions.js';

/** By field name. For a list, the number of its items. */
export type Values = Readonly<Record<string, string | number>>;

const WIDTHS: Record<string, number> = {
  bool: 1,
  int8: 1,
  int16: 2,
  uint16: 2,
  int32: 4,
  int64: 8,
  float64: 8,
  uuid: 16,
};

/** Unless `values` says otherwise, lists have two items, strings hold their field's name, and other bytes are 7. */
export function sample(definition: Definition, version: number, values: Values = {}): Buffer {
  const isFlexible = covers(definition.flexibleVersions, version);
  const writeStructure = (out: RawWriter, fields: readonly Field[]): RawWriter => {
    const present = fields.filter(({ versions }) => covers(versions, version));
    const tagged = present.filter(({ tag }) => tag !== undefined);
    for (const field of present) if (field.tag === undefined) write(out, field);
    if (isFlexible) out.varint(tagged.length);
    for (const field of tagged) {
      const bytes = write(new RawWriter(), field).finish();
      out.varint(field.tag!).varint(bytes.length).raw(bytes);
    }
    return out;
  };
  const write = (out: RawWriter, field: Field): RawWriter => {
    const { name, type } = field;
    const value = values[name];
    if (type.startsWith('[]')) {
      const count = typeof value === 'number' ? value : 2;
      if (isFlexible) out.compactCount(count);
      else out.int32(count);
      for (let item = 0; item < count; item += 1) write(out, { ...field, type: type.slice(2) });
      return out;
    }
    if (type === 'string') return out[isFlexible ? 'compactText' : 'text'](String(value ?? name));
    if (type === 'bytes' || type === 'records')
      return isFlexible ? out.compactText(name) : out.bytes(Buffer.from(name));
    if (WIDTHS[type] === undefined) return writeStructure(out, field.fields ?? []);
    const bytes = Buffer.alloc(WIDTHS[type], 7);
    if (typeof value === 'number') bytes.writeIntBE(value, 0, bytes.length);
    return out.raw(bytes);
  };
  return Buffer.from(writeStructure(new RawWriter(), definition.fields).finish());
}
