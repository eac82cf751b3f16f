/**
 * Finds the requirements of the latest schema that a field no longer meets once it is hidden or hashed, such as a JSON
 * Schema `pattern` that a hash doesn't match. It asks the code that makes the replacement values of hidden fields, so
 * it reports only the requirements that those values really miss.
 */
import type { AvroField, AvroRecord, AvroType } from '../../../engine/codec/avro/schema.js';
import { compileSchema } from '../../../engine/codec/codecs.js';
import type { RegistrySchema } from '../../../engine/codec/schema-source.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { isUnfitForHash } from '../../../engine/rewrite/connect-types.js';
import { HASH_TEXT_BYTES } from '../../../engine/rewrite/hash.js';
import { refusesUuid } from '../../../engine/rewrite/json/empty-value.js';
import { Shape, createRootShape } from '../../../engine/rewrite/json/json-schema.js';
import { memberOf, textIn, textsIn } from '../../../engine/rewrite/json/nodes.js';
import { isColumn, itemsOf, keywordsIn } from '../../../engine/rewrite/json/schema-files.js';
import type { Field } from './field-tree.js';

export interface Needs {
  /** The JSON Schema keywords that the delivered value may violate. `$ref` means a reference that can't be resolved. */
  readonly keywords?: readonly string[];
  /** The field's Kafka Connect type, if the field is hashed and a hash is no valid value of that type. */
  readonly unfitType?: string | undefined;
  /** True if the field becomes null, and Connect reads its default in place of that. */
  readonly readsAsDefault?: boolean;
}

/** Returns a function that gives the `Needs` of a field of this schema. Throws if the schema can't be used. */
export function needsBy({ source, jsonSchema: text = '', jsonReferences }: RegistrySchema): (field: Field) => Needs {
  if (source === null) {
    const root = createRootShape({ text, references: jsonReferences });
    return (field) => jsonNeeds(root, field);
  }
  const schema = compileSchema(source);
  // Connect's converter for Protobuf writes neither the names of types nor defaults.
  return (field) => (schema.family === 'avro' ? avroNeeds(schema.root, field) : {});
}

const fieldsByName = onceForEach(
  ({ fields }: AvroRecord): Map<string, AvroField> => new Map(fields.map((field) => [field.name, field])),
);

/** Replaces each array by its element type, and each union by its branches, because paths have no step for them. */
function alternativesOf(type: AvroType): AvroType[] {
  if (type.kind === 'union') return type.branches.flatMap(alternativesOf);
  return type.kind === 'array' ? alternativesOf(type.items) : [type];
}

function avroNeeds(root: AvroType, { steps, rule }: Field): Needs {
  const stepDown = (types: AvroType[], step: string): AvroType[] =>
    [...new Set(types.flatMap(alternativesOf))].flatMap((type) => {
      if (type.kind === 'map') return type.values;
      return type.kind === 'record' ? (fieldsByName(type).get(step)?.type ?? []) : [];
    });
  const types = steps.reduce(stepDown, [root]);
  if (rule.action === 'hash') {
    const names = types.flatMap(alternativesOf).map((type) => ('conversion' in type ? type.conversion : undefined));
    return { unfitType: names.map((conversion) => conversion?.connectName).find(isUnfitForHash) };
  }
  const readsAsDefault = (type: AvroType): boolean =>
    type.kind === 'union' &&
    type.branches.some(({ kind }) => kind === 'null') &&
    type.branches.some((branch) => 'conversion' in branch && branch.conversion?.hasConnectDefault === true);
  return { readsAsDefault: rule.action === 'hide' && types.some(readsAsDefault) };
}

/** Adds the schemas of array items to a JSON Schema's shape, as `alternativesOf` does for Avro. */
const withItems = onceForEach(
  ({ files, schemas }: Shape): Shape => new Shape(files, files.withParts(schemas, Infinity, itemsOf)),
);

function jsonNeeds(root: Shape, { steps, rule }: Field): Needs {
  const stepDown = (shape: Shape | undefined, step: string): Shape | undefined =>
    shape && withItems(shape).member(step);
  const own = steps.reduce(stepDown, root);
  if (own === undefined) return {};
  if (rule.action === 'hash') return hashNeeds(withItems(own));
  if (rule.action !== 'hide') return { keywords: lostRefsIn(withItems(own)) };
  const around = withItems(steps.slice(0, -1).reduce(stepDown, root)!);
  const filling = around.fillingOf(steps.at(-1)!);
  if (filling !== null) return { keywords: [...filling.unmet] };
  const hasDefault = own.schemas.some((schema) => (memberOf(schema, 'default')?.kind ?? 'null') !== 'null');
  return {
    keywords: keywordsIn(around.schemas, ['minProperties', 'dependentRequired', 'dependencies', 'if']),
    readsAsDefault: hasDefault && own.schemas.some(isColumn),
  };
}

function hashNeeds(shape: Shape): Needs {
  const { files, schemas } = shape;
  const textsOf = (keyword: string): string[] => schemas.flatMap((schema) => textsIn(schema, keyword));
  const breaks = {
    minLength: files.numbersIn(schemas, 'minLength').some((least) => least > HASH_TEXT_BYTES),
    maxLength: files.numbersIn(schemas, 'maxLength').some((most) => most < HASH_TEXT_BYTES),
    format: textsOf('format').some(refusesUuid),
  };
  const broken = Object.entries(breaks).flatMap(([keyword, isBroken]) => (isBroken ? keyword : []));
  const bytes = schemas.find((schema) => textIn(schema, 'connect.type') === 'bytes');
  return {
    keywords: [...keywordsIn(schemas, ['pattern', 'enum', 'const']), ...broken, ...lostRefsIn(shape)],
    unfitType: bytes ? (textIn(bytes, 'title') ?? 'bytes') : textsOf('title').find(isUnfitForHash),
  };
}

function lostRefsIn({ files, schemas }: Shape): string[] {
  return schemas.some((schema) => files.hasLostRef(schema)) ? ['$ref'] : [];
}
