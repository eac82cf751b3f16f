/**
 * Writes the schemas of `src/api/` for `/openapi.json`, in the forms from which generators make working clients
 * (docs/reference/http.md "Generate a client").
 *
 * Invariant: the result allows every JSON reply, except a tombstone's null payload (see `api/page.ts`). Where a request
 * has several accepted forms, the result may show only the simplest.
 */
import type { FastifyInstance } from 'fastify';
import type { Schema } from '../../api/check.js';

/** The keywords that matter here. */
interface Keywords {
  readonly $id?: string;
  readonly description?: string;
  readonly type?: string | readonly string[];
  readonly const?: unknown;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Keywords>>;
  readonly patternProperties?: Readonly<Record<string, Keywords>>;
  readonly anyOf?: readonly Keywords[];
  readonly discriminator?: { readonly propertyName: string; readonly mapping?: object };
  readonly [keyword: string]: unknown;
}

/** These hold a schema, or a list of them. */
const NESTING = ['items', 'additionalProperties', 'anyOf', 'contentSchema', 'x-msgpack'];

/** Without a format, a generator takes 32 bits. */
const FORMATS = new Map([
  ['integer', 'int64'],
  ['number', 'double'],
]);

/** Converts a schema. One with an `$id` is added to `components.schemas` and referenced. Any other is inlined. */
export function publishSchema(app: FastifyInstance, schema: Schema): Keywords {
  const { $id, ...rest } = schema as Keywords;
  if ($id === undefined) return convertInline(app, rest);
  if (app.getSchema($id) === undefined) app.addSchema({ $id, ...convertInline(app, rest) });
  return { $ref: `${$id}#` };
}

function convertInline(app: FastifyInstance, schema: Keywords): Keywords {
  const { description, anyOf, discriminator, properties, patternProperties } = schema;
  const described = description === undefined ? {} : { description };
  if ('x-published' in schema) return convertInline(app, { ...(schema['x-published'] as Keywords), ...described });
  if (anyOf?.length === 2 && anyOf[1]!.type === 'null')
    return { ...orNull(publishSchema(app, anyOf[0]!)), ...described };
  if (discriminator !== undefined) return { ...discriminated(app, anyOf!, discriminator.propertyName), ...described };
  if ('const' in schema) return { ...constantOf(schema.const), ...described };
  const format = FORMATS.get([schema.type].flat()[0] ?? '');
  const result: Record<string, unknown> = { ...schema, ...(format && { format }) };
  for (const keyword of NESTING) {
    const inner = schema[keyword];
    if (Array.isArray(inner)) result[keyword] = inner.map((one: Schema) => publishSchema(app, one));
    else if (typeof inner === 'object') result[keyword] = publishSchema(app, inner as Schema);
  }
  // A map is declared as one `patternProperties` entry that matches every name. Publish it as `additionalProperties`.
  const [value] = Object.values(patternProperties ?? {});
  if (value !== undefined) return { type: 'object', additionalProperties: publishSchema(app, value), ...described };
  return properties === undefined ? result : { ...result, properties: membersOf(app, schema) };
}

/**
 * Keeps generated clients from sending a request's members that were never set:
 * - Java's send `[]` for a list, unless it may be null. `"hide": []` would make a view show its hidden fields.
 * - Go's send null wherever they may, unless told to omit it. `"byte_rate": null` would remove a view's rate.
 */
function membersOf(app: FastifyInstance, { properties = {}, required = [], additionalProperties }: Keywords) {
  return Object.fromEntries(
    Object.entries(properties).map(([name, schema]) => {
      const plain = publishSchema(app, schema);
      if (additionalProperties !== false || required.includes(name)) return [name, plain];
      const member = plain.type === 'array' ? orNull(plain) : plain;
      return [name, Array.isArray(member.type) ? { ...member, 'x-omitempty': true } : member];
    }),
  );
}

/**
 * Converts a `const`. Only a string stays one, since generators make it an enum, and Java's enum of `true` doesn't
 * compile.
 */
function constantOf(value: unknown): Keywords {
  if (typeof value === 'number') return { type: 'integer', format: 'int64', minimum: value, maximum: value };
  return typeof value === 'string' ? { type: 'string', const: value } : { type: 'boolean' };
}

function orNull(schema: Keywords): Keywords {
  return typeof schema.type === 'string'
    ? { ...schema, type: [schema.type, 'null'] }
    : { anyOf: [schema, { type: 'null' }] };
}

/** Each variant has an `$id`, and a constant in the member `propertyName`. */
function discriminated(app: FastifyInstance, variants: readonly Keywords[], propertyName: string): Keywords {
  const names = variants.map(({ $id, properties }) => [
    properties![propertyName]!.const,
    `#/components/schemas/${$id}`,
  ]);
  return {
    oneOf: variants.map((one) => publishSchema(app, one)),
    discriminator: { propertyName, mapping: Object.fromEntries(names) },
  };
}
