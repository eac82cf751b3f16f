/** Schemas as registries hand them out: with types that two texts define, and imports that only the registry has. */
import { describe, expect, it } from 'vitest';
import { compileAvro } from '../../../src/engine/codec/avro/schema.js';
import { compileProtoText } from '../../../src/engine/codec/protobuf/proto-text.js';

const record = (name: string, ...types: unknown[]) => ({
  type: 'record',
  name,
  fields: types.map((type, at) => ({ name: `f${at}`, type })),
});

describe('an Avro type that a reference defines too', () => {
  const ID = { type: 'fixed', name: 'Id', size: 2 };
  const STATE = { type: 'enum', name: 'State', symbols: ['A', 'B'] };
  const NODE = record('Node', ['null', 'Node']);
  const compile = (inReference: object, inRoot: object) =>
    compileAvro(JSON.stringify(record('Root', inRoot, 'Inner')), [
      { name: 'Inner', text: JSON.stringify(record('Inner', inReference)) },
    ]);

  it.each([ID, STATE, NODE])('is accepted if it is equal: $type', (type) => {
    expect(compile(type, type).root).toMatchObject({
      fields: [{ type: { name: type.name } }, { type: { name: 'Inner' } }],
    });
  });

  it.each([
    [ID, { ...ID, size: 3 }],
    [ID, { ...ID, logicalType: 'decimal', precision: 2, scale: 1 }],
    [STATE, { ...STATE, symbols: ['B', 'A'] }],
    [NODE, record('Node', ['Node', 'null'])],
    [ID, { ...STATE, name: 'Id' }],
  ])('is refused if it differs: %#', (one, other) => {
    expect(() => compile(one, other)).toThrow('is defined differently in a reference');
  });

  it('is still refused if one text has it twice', () => {
    expect(() => compileAvro(JSON.stringify(record('Root', ID, ID)))).toThrow('is already defined');
  });
});

describe('a .proto import that is neither a reference nor built in', () => {
  const file = (field: string): string =>
    `syntax = "proto3";\nimport "buf/validate/validate.proto";\nmessage Order { ${field} }`;
  const WITH_OPTIONS = file(`option (buf.validate.message).cel = { id: "a", expression: "true" };
    string status = 1 [(buf.validate.field).string.min_len = 1, (buf.validate.field).string = { in: ["A", "B"] }];`);

  it('is ignored if only options come from it, also in a reference', () => {
    expect(compileProtoText(WITH_OPTIONS, '').root.fields).toMatchObject([{ name: 'status' }]);
    const outer = 'syntax = "proto3"; import "order.proto"; message Sale { Order order = 1; }';
    expect(compileProtoText(outer, '', [{ name: 'order.proto', text: WITH_OPTIONS }]).root.name).toBe('Sale');
  });

  it("is named if a field's type is missing", () => {
    expect(() => compileProtoText(file('buf.validate.Violation why = 1;'), '')).toThrow(
      /^Line 2 imports "buf\/validate\/validate.proto".*unknown type "buf.validate.Violation"/,
    );
  });
});
