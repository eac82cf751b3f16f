/**
 * Compiles a Protobuf schema. It links the declarations of its files by name, and checks everything that the decoder
 * and walkers rely on (docs/contract/codecs.md §2).
 *
 * A name with a leading dot is resolved from the root, any other from the innermost scope outwards. Every message in
 * the set must be valid. A group is refused only if it is reachable from the root message, because payloads with groups
 * can't be read.
 */
import { refuse } from '../../../core/error-codes.js';
import { MESSAGE_TYPE_BYTES_MAX, SCHEMA_BYTES_MAX, SCHEMA_DEPTH_MAX } from '../../../core/limits/limits.js';
import type { Meaning } from '../../../core/record/meaning.js';
import {
  type DeclaredEnum,
  type FieldDeclaration,
  type DeclaredFile,
  type DeclaredMessage,
  KEY_TYPES,
} from './declaration.js';
import { readDescriptorSet } from './descriptor-set.js';
import { meaningOfEnum } from './meanings.js';
import type { IndexedMessage, ProtobufField, ProtobufMessage, ProtobufSchema } from './message.js';
import { quoteName } from './shown.js';

export type { ProtobufSchema } from './message.js';

const FIELD_NUMBER_MAX = 2 ** 29 - 1;
/** The advice for errors that only a damaged or hand-made descriptor set can have. */
const REGENERATE = 'Generate the descriptor set again with protoc.';

/**
 * Compiles an encoded FileDescriptorSet, which must include all imports. `messageType` is the full name of the root
 * message, with or without a leading dot. Refuses with `invalid_request`, naming the file, message and field at fault.
 */
export function compileProtobuf(descriptorSet: Uint8Array, messageType: string): ProtobufSchema {
  if (descriptorSet.length > SCHEMA_BYTES_MAX) {
    const detail = `The descriptor set has ${descriptorSet.length} bytes, but the limit is ${SCHEMA_BYTES_MAX}. Leave out source info and unused files.`;
    refuse('invalid_request', detail, { limit: SCHEMA_BYTES_MAX, given: descriptorSet.length });
  }
  return linkSchema(readDescriptorSet(descriptorSet), messageType);
}

/** Links files that import each other into the schema of one message; refuses as `compileProtobuf` does. */
export function linkSchema(files: readonly DeclaredFile[], messageType: string): ProtobufSchema {
  return new Linker(files).link(messageType.replace(/^\./, ''));
}

interface LinkedMessage extends ProtobufMessage {
  readonly fields: ProtobufField[];
  readonly byNumber: Map<number, ProtobufField>;
  mayHaveAny?: boolean;
  anyTypes?: ReadonlyMap<string, ProtobufSchema>;
}

/** A message or an enum under its full name. */
type Named =
  | {
      readonly kind: 'message';
      readonly declared: DeclaredMessage;
      readonly file: string;
      readonly linked: LinkedMessage;
    }
  | { readonly kind: 'enum'; readonly declared: DeclaredEnum; readonly file: string; readonly meaning: Meaning };

type NamedMessage = Named & { readonly kind: 'message' };

class Linker {
  private readonly files: readonly DeclaredFile[];
  private readonly named = new Map<string, Named>();
  /** The error text for each message that contains a group. */
  private readonly groups = new Map<LinkedMessage, string>();

  constructor(files: readonly DeclaredFile[]) {
    this.files = files;
    const names = new Set<string>();
    for (const file of files) {
      if (names.has(file.name))
        refuse('invalid_request', `The schema has two files named ${quoteName(file.name)}. Remove one.`);
      names.add(file.name);
    }
    for (const file of files) {
      const packageLevels = file.package.split('.').length;
      if (packageLevels > SCHEMA_DEPTH_MAX) {
        const detail = `The package of file ${quoteName(file.name)} has ${packageLevels} parts, but the limit is ${SCHEMA_DEPTH_MAX}. Shorten its name.`;
        refuse('invalid_request', detail, { limit: SCHEMA_DEPTH_MAX, given: packageLevels });
      }
      for (const name of file.imports) {
        if (names.has(name)) continue;
        const detail = `File ${quoteName(file.name)} imports ${quoteName(name)}, which is not in the descriptor set. Create the set with protoc --include_imports.`;
        refuse('invalid_request', detail, { given: quoteName(name) });
      }
      this.declare(file.package, file.messages, file.enums, file.name);
    }
    for (const named of this.named.values()) if (named.kind === 'message') this.linkMessage(named);
  }

  link(messageType: string): ProtobufSchema {
    const root = this.named.get(messageType);
    if (root?.kind !== 'message') {
      return refuse(
        'invalid_request',
        `The schema declares no message ${quoteName(messageType)}. Give the full name with its package, such as "shop.Order".`,
        {
          given: quoteName(messageType),
        },
      );
    }
    if (root.linked.isMapEntry) {
      refuse(
        'invalid_request',
        `Message ${quoteName(messageType)} is a map entry. Use the message that contains the map.`,
        {
          given: quoteName(messageType),
        },
      );
    }
    this.refuseGroups(root.linked);
    return this.schemaOf(root);
  }

  /** Returns the schema of `root`, with all messages of its file in the order that indexes count them. */
  private schemaOf(root: NamedMessage): ProtobufSchema {
    const messages: IndexedMessage[] = [];
    const sortedByName: (ProtobufSchema | null)[] = [];
    const schema: ProtobufSchema = { family: 'protobuf', root: root.linked, messages, sortedByName };
    const byName = new Map<string, ProtobufSchema | null>();
    const withGroups = this.messagesThatReach(this.groups.keys());
    this.linkAny(schema, withGroups);
    const indexed = (scope: string, declared: DeclaredMessage): IndexedMessage => {
      const { linked } = this.named.get(scope === '' ? declared.name : `${scope}.${declared.name}`) as NamedMessage;
      const nested = declared.messages.map((inner) => indexed(linked.name, inner));
      const isReadable = !linked.isMapEntry && !withGroups.has(linked);
      const own = !isReadable ? null : linked === root.linked ? schema : { ...schema, root: linked };
      byName.set(linked.name, own);
      return { schema: own, nested };
    };
    const file = this.files.find(({ name }) => name === root.file)!;
    for (const declared of file.messages) messages.push(indexed(file.package, declared));
    // By character code, as Java sorts: `shop.Refund` comes before `shop.audit`.
    for (const name of [...byName.keys()].toSorted()) sortedByName.push(byName.get(name) ?? null);
    return schema;
  }

  /** If the files declare `google.protobuf.Any`, lists what it can be unpacked to, and marks messages that reach it. */
  private linkAny(schema: ProtobufSchema, withGroups: ReadonlySet<ProtobufMessage>): void {
    const any = this.named.get('google.protobuf.Any');
    if (any?.kind !== 'message' || !isAny(any.linked)) return;
    const readable = this.messages.filter((message) => !message.isMapEntry && !withGroups.has(message));
    any.linked.anyTypes = new Map(readable.map((root) => [root.name, { ...schema, root }]));
    for (const message of this.messagesThatReach([any.linked])) message.mayHaveAny = true;
  }

  private get messages(): LinkedMessage[] {
    return [...this.named.values()].flatMap((named) => (named.kind === 'message' ? [named.linked] : []));
  }

  /** Returns these messages, and those from which one of them can be reached. */
  private messagesThatReach(targets: Iterable<LinkedMessage>): ReadonlySet<LinkedMessage> {
    const all = this.messages;
    const holders = new Map<ProtobufMessage, LinkedMessage[]>(all.map((message) => [message, []]));
    for (const holder of all) {
      for (const { message } of holder.fields) if (message !== null) holders.get(message)!.push(holder);
    }
    const found = new Set(targets);
    for (const message of found) for (const holder of holders.get(message)!) found.add(holder);
    return found;
  }

  private declare(
    scope: string,
    messages: readonly DeclaredMessage[],
    enums: readonly DeclaredEnum[],
    file: string,
  ): void {
    for (const declared of messages) {
      const name = this.fullName(scope, declared.name, file);
      const linked = {
        name,
        fields: [],
        byNumber: new Map(),
        isMapEntry: declared.isMapEntry,
        ...(declared.isWrittenEntry && { isWrittenEntry: true }),
        oneofCount: declared.oneofCount,
      };
      this.named.set(name, { kind: 'message', declared, file, linked });
      this.declare(name, declared.messages, declared.enums, file);
    }
    for (const declared of enums) {
      this.named.set(this.fullName(scope, declared.name, file), {
        kind: 'enum',
        declared,
        file,
        meaning: meaningOfEnum(declared),
      });
    }
  }

  private fullName(scope: string, name: string, file: string): string {
    const full = scope === '' ? name : `${scope}.${name}`;
    if (name === '') refuse('invalid_request', `A type in file ${quoteName(file)} has no name. ${REGENERATE}`);
    const bytes = Buffer.byteLength(full, 'utf8');
    if (bytes > MESSAGE_TYPE_BYTES_MAX) {
      const detail = `Type ${quoteName(full)} in file ${quoteName(file)} has a name of ${bytes} bytes, but the limit is ${MESSAGE_TYPE_BYTES_MAX}. Shorten it.`;
      refuse('invalid_request', detail, { limit: MESSAGE_TYPE_BYTES_MAX, given: bytes });
    }
    if (this.named.has(full)) {
      refuse('invalid_request', `Type ${quoteName(full)} in file ${quoteName(file)} is declared twice. Rename one.`, {
        given: quoteName(full),
      });
    }
    return full;
  }

  private linkMessage(message: NamedMessage): void {
    const { fields, byNumber } = message.linked;
    const names = new Set<string>();
    for (const field of message.declared.fields) {
      const fieldLabel = `Field ${quoteName(field.name)} of message ${quoteName(message.linked.name)} in file ${quoteName(message.file)}`;
      if (!Number.isInteger(field.number) || field.number < 1 || field.number > FIELD_NUMBER_MAX) {
        const detail = `${fieldLabel} has the number ${field.number}. Use a number from 1 to ${FIELD_NUMBER_MAX}.`;
        refuse('invalid_request', detail, { limit: FIELD_NUMBER_MAX, given: field.number });
      }
      if (byNumber.has(field.number)) {
        refuse('invalid_request', `${fieldLabel} reuses the number ${field.number}. Give each field its own number.`, {
          given: field.number,
        });
      }
      if (names.has(field.name))
        refuse('invalid_request', `${fieldLabel} is declared twice. Rename one.`, { given: quoteName(field.name) });
      names.add(field.name);
      const linked = this.linkField(field, message, fieldLabel);
      fields.push(linked);
      byNumber.set(field.number, linked);
    }
    if (message.declared.isMapEntry && !isMapEntry(message.linked)) {
      const detail = `Message ${quoteName(message.linked.name)} in file ${quoteName(message.file)} is marked as a map entry, but does not consist of a valid key and value. ${REGENERATE}`;
      refuse('invalid_request', detail);
    }
  }

  private linkField(field: FieldDeclaration, message: NamedMessage, fieldLabel: string): ProtobufField {
    const { name, number } = field;
    if (field.type === undefined) return refuse('invalid_request', `${fieldLabel} has no type. ${REGENERATE}`);
    const target = this.target(field, message, fieldLabel);
    let type = field.type === 'named' ? (target?.kind ?? 'message') : field.type;
    const holdsEntry = target?.kind === 'message' && target.declared.isMapEntry;
    if (type === 'message' && field.isDelimited && !holdsEntry && !message.declared.isMapEntry) type = 'group';
    if (type === 'group') {
      this.groups.set(
        message.linked,
        `${fieldLabel} is a group. Groups are not supported; use a length-prefixed message.`,
      );
      type = 'message';
    }
    if (holdsEntry && !field.isRepeated) {
      refuse('invalid_request', `${fieldLabel} has a map entry as its type, so it must be repeated.`, {
        given: quoteName(field.typeName),
      });
    }
    if (field.oneof >= message.linked.oneofCount || (field.oneof >= 0 && field.isRepeated)) {
      const fault = field.isRepeated
        ? 'is repeated, so it cannot be in a oneof.'
        : `is in oneof ${field.oneof}, which the message does not declare. ${REGENERATE}`;
      refuse('invalid_request', `${fieldLabel} ${fault}`, {
        given: field.oneof,
      });
    }
    const isImplicit =
      field.isRepeated || message.declared.isMapEntry || (field.presence === 'implicit' && type !== 'message');
    return {
      name,
      number,
      type,
      shape: holdsEntry ? 'map' : field.isRepeated ? 'repeated' : 'singular',
      presence: isImplicit ? 'implicit' : field.presence === 'implicit' ? 'explicit' : field.presence,
      oneof: field.oneof,
      ...(field.tags && { tags: field.tags }),
      ...(field.defaultText !== undefined && { defaultText: field.defaultText }),
      firstNumber: target?.kind === 'enum' ? target.declared.values[0]!.number : 0,
      ...(target?.kind === 'enum' && { enumeration: target.meaning }),
      message: target?.kind === 'message' ? target.linked : null,
    };
  }

  /** Returns the message or enum that a field refers to, or null for a scalar field. */
  private target(field: FieldDeclaration, message: NamedMessage, fieldLabel: string): Named | null {
    const { type, typeName } = field;
    if (type !== 'named' && type !== 'message' && type !== 'group' && type !== 'enum') return null;
    const target = this.find(typeName, message.linked.name);
    if (target === undefined) {
      return refuse(
        'invalid_request',
        `${fieldLabel} has the unknown type ${quoteName(typeName)}. Declare or import it.`,
        {
          given: quoteName(typeName),
        },
      );
    }
    const kind = type === 'group' ? 'message' : type;
    if (kind !== 'named' && kind !== target.kind) {
      refuse(
        'invalid_request',
        `${fieldLabel} has type ${kind}, but refers to the ${target.kind} ${quoteName(typeName)}. ${REGENERATE}`,
        { given: quoteName(typeName) },
      );
    }
    if (target.kind === 'enum' && target.declared.values.length === 0) {
      refuse(
        'invalid_request',
        `${fieldLabel} uses the enum ${quoteName(typeName)}, which has no values. Add at least one.`,
        {
          given: quoteName(typeName),
        },
      );
    }
    return target;
  }

  private find(typeName: string, scope: string): Named | undefined {
    if (typeName.startsWith('.')) return this.named.get(typeName.slice(1));
    for (let around = scope; around !== ''; around = around.slice(0, Math.max(around.lastIndexOf('.'), 0))) {
      const found = this.named.get(`${around}.${typeName}`);
      if (found !== undefined) return found;
    }
    return this.named.get(typeName);
  }

  private refuseGroups(root: ProtobufMessage): void {
    const seen = new Set([root]);
    for (const message of seen) {
      const group = this.groups.get(message as LinkedMessage);
      if (group !== undefined) refuse('invalid_request', group);
      for (const field of message.fields) if (field.message !== null) seen.add(field.message);
    }
  }
}

/** Checks that a message named `google.protobuf.Any` has the standard fields, since a schema may redefine the name. */
function isAny({ fields }: ProtobufMessage): boolean {
  const described = fields.map(
    ({ shape, presence, type, name, number }) => `${shape} ${presence} ${type} ${name} ${number}`,
  );
  return described.join() === 'singular implicit string type_url 1,singular implicit bytes value 2';
}

function isMapEntry({ fields, byNumber }: ProtobufMessage): boolean {
  const key = byNumber.get(1);
  const value = byNumber.get(2);
  return fields.length === 2 && key?.shape === 'singular' && KEY_TYPES.has(key.type) && value?.shape === 'singular';
}
