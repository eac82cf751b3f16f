/**
 * Finds the fields that Confluent's field-level encryption rules encrypt (docs/contract/schema-payloads.md §6).
 *
 * A rule encrypts the fields that have certain tags, such as `PII`. A field gets tags from its schema, and from the
 * registry's metadata for its full name. The strings and bytes of a tagged field are ciphertext, also inside unions,
 * lists and maps. The fields of a nested record don't inherit the tags.
 *
 * Invariant: in doubt, a field counts as encrypted. The user then sees an error, whereas comparing with ciphertext
 * would silently give "no match".
 */
import { resolveAvro } from './avro/resolve.js';
import type { AvroSchema } from './avro/schema.js';
import type { ProtobufSchema } from './protobuf/message.js';
import { ANY_STEP, avroTree, jsonSchemaTree, protobufTree, type SchemaTree } from './schema-trees.js';
import type { EncryptedFields, Encryption, EncryptionRules, ValueRead } from './schema-source.js';

type Schema = AvroSchema | ProtobufSchema;

/** A schema of 1 MiB has about 40,000 types. Only a JSON Schema whose references multiply needs more steps. */
const STEPS_MAX = 200_000;

/**
 * In a JSON Schema a field's name is its path, so a recursive schema has endless names. The search stops at this
 * length, because nobody tags such a long name.
 */
const NAME_LENGTH_MAX = 512;

/** A path from a view's `keep`, `hide` or `hash`, which omits list indexes: `items.note` covers `items[0].note`. */
export interface ListedRead extends ValueRead {
  /** The path may omit the index of a list that is fewer than this many steps deep. */
  readonly impliedLists?: number;
}

export class SchemaEncryption implements Encryption<Schema> {
  private readonly rules: EncryptionRules;
  /** Cached results, by writer and then by reader schema. If either is missing, `rules` serves as its key. */
  private readonly known = new WeakMap<object, WeakMap<object, EncryptedFields>>();

  constructor(rules: EncryptionRules) {
    this.rules = rules;
  }

  fieldsOf(writer: Schema | null, reader: Schema | undefined): EncryptedFields {
    const { rules, known } = this;
    const byReader = known.getOrInsertComputed(writer ?? rules, () => new WeakMap());
    return byReader.getOrInsertComputed(reader ?? rules, () => this.find(writer, reader));
  }

  private find(writer: Schema | null, reader: Schema | undefined): EncryptedFields {
    const { rules } = this;
    if (writer === null) return fieldsIn(jsonSchemaTree(rules.jsonSchema ?? [], rules.names.length > 0), rules);
    if (writer.family === 'protobuf') return fieldsIn(protobufTree(writer), rules);
    return fieldsIn(avroTree(reader?.family === 'avro' ? resolveAvro(writer, reader) : writer), rules);
  }
}

function fieldsIn<Type>(tree: SchemaTree<Type>, rules: EncryptionRules): EncryptedFields {
  const answers = new WeakMap<ValueRead, string | undefined>();
  return (read) => answers.getOrInsertComputed(read, () => firstEncrypted(tree, rules, read));
}

/** A type that the search has reached after `depth` steps of the path, inside the field `name`. */
interface Visit<Type> {
  readonly type: Type;
  readonly depth: number;
  readonly name: string;
  readonly isTagged: boolean;
}

function firstEncrypted<Type>(
  tree: SchemaTree<Type>,
  rules: EncryptionRules,
  { path, isDeep, impliedLists = 0 }: ListedRead,
): string | undefined {
  const seen = new Map<Type, Set<string>>();
  const visits: Visit<Type>[] = [{ type: tree.root, depth: 0, name: '$', isTagged: false }];
  const add = (visit: Visit<Type>): void => {
    const key = `${visit.depth} ${visit.isTagged} ${tree.namesArePaths ? visit.name : ''}`;
    const keys = seen.get(visit.type) ?? new Set<string>();
    if (keys.has(key) || (tree.namesArePaths && visit.name.length > NAME_LENGTH_MAX)) return;
    seen.set(visit.type, keys.add(key));
    visits.push(visit);
  };
  // The list grows during the loop.
  for (const { type, depth, name, isTagged } of visits) {
    const parts = tree.partsOf(type, name);
    if (parts === 'unknown' || visits.length > STEPS_MAX || (parts === 'scalar' && isTagged)) return name;
    if (parts === 'scalar') continue;
    for (const part of parts) {
      const { step, name: ownName = name, tags = [] } = part;
      const isBelow = step !== undefined && depth === path.length;
      const isRead = isBelow ? isDeep : step === undefined || fits(step, path[depth]);
      const isImplied = step === ANY_STEP && depth < impliedLists;
      if (!isRead && !isImplied) continue;
      const isField = typeof step === 'string';
      const visit = {
        type: part.type,
        depth,
        name: ownName,
        isTagged: (isField ? isNamed(rules, ownName) : isTagged) || tags.some((tag) => rules.tags.includes(tag)),
      };
      if (isRead) add(step === undefined || isBelow ? visit : { ...visit, depth: depth + 1 });
      if (isImplied) add(visit);
    }
  }
  return undefined;
}

function fits(step: string | typeof ANY_STEP, wanted: ValueRead['path'][number] | undefined): boolean {
  return step === ANY_STEP || wanted === null || step === wanted;
}

function isNamed({ names }: EncryptionRules, name: string): boolean {
  return names.some((pattern) => matches(pattern, name));
}

/** In Confluent's patterns, `?` matches one character and `*` any number, except dots. `**` also matches dots. */
function matches(pattern: string, name: string): boolean {
  // For each length: whether the pattern so far matches that much of the name.
  let reached = Array.from({ length: name.length + 1 }, (_, length) => length === 0);
  for (const [token] of pattern.replaceAll('**.*', '**').matchAll(/\*\*|[^]/g)) {
    const next = [token[0] === '*' && reached[0]!];
    for (let at = 0; at < name.length; at++) {
      const takes = token === '**' || (token === '*' || token === '?' ? name[at] !== '.' : name[at] === token);
      next.push(token[0] === '*' ? reached[at + 1]! || (takes && next[at]!) : takes && reached[at]!);
    }
    reached = next;
  }
  return reached[name.length]!;
}
