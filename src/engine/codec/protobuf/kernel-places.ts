/**
 * Resolves the paths that filters read ("wanted" paths) against one schema, and writes them into the lookup tables of
 * the WebAssembly kernel (the "image"). Each step of a path becomes an `ImagePathNode` node, and each map key a
 * `WantedKey` (`workers/kernel/protobuf/protobuf-image.ts`). A path that the schema lacks gets no node, so its slot,
 * which would receive the value, stays missing.
 *
 * Invariant: recursion is no deeper than the paths.
 */
import type { Path } from '../../../core/record/path.js';
import { defaultOf } from './defaults.js';
import type { ImageWords } from './image-words.js';
import { EXPLICIT, HAS_DEFAULT, IMPLICIT, IS_NULLABLE, RAW_BYTE, SHAPES, TYPES } from './kernel-codes.js';
import { type FieldRecord, fieldWords, type MessageTables, type FieldOverride } from './kernel-tables.js';
import { isNullable, meaningOfMessage, readsAsDefault } from './meanings.js';
import type { ProtobufField, ProtobufMessage } from './message.js';

const NODE_WORDS = 28;
const NO_SLOT = -1;

/** The root is read like a nameless field that holds a message. */
const ROOT: Omit<FieldRecord, 'meaning'> = {
  ...TYPES.message,
  requiredBit: 0,
  shape: SHAPES.singular,
  defaultWords: [0, 0],
  nameStart: 0,
  nameEnd: 0,
  groupAt: 0,
};

/** A node in the tree of wanted paths. */
export class PathNode {
  slot = NO_SLOT;
  readonly keys = new Map<string, PathNode>();
  readonly indexes = new Map<number, PathNode>();

  /** Returns the slot that the kernel fills for the path. That is `slot`, unless the path was added before. */
  add(path: Path, slot: number): number {
    const end = path.reduce<PathNode>((node, step) => node.childAt(step), this);
    if (end.slot === NO_SLOT) end.slot = slot;
    return end.slot;
  }

  private childAt(step: string | number): PathNode {
    const children: Map<string | number, PathNode> = typeof step === 'number' ? this.indexes : this.keys;
    return children.getOrInsertComputed(step, () => new PathNode());
  }
}

/** A node whose children are being added. They form a linked list, whose head `child` is the one added last. */
interface Parent {
  readonly address: number;
  child: number;
}

/** The field that a node reads, and how the node is reached from its parent. */
interface Step {
  readonly record: FieldRecord;
  readonly message: ProtobufMessage | null;
  readonly index?: number;
  readonly whenUnset?: number;
  /** For a member of a oneof: the address of the word that records which member the payload set. */
  readonly chosenAt?: number;
}

export class PathNodeWriter {
  /** The address of the node that fills each slot. */
  readonly bySlot: number[] = [];
  /** True if a path leads to bytes that declare a default, which the kernel can't give. */
  needsDeclaredBytes = false;
  private readonly image: ImageWords;
  private readonly tables: MessageTables;

  constructor(image: ImageWords, tables: MessageTables) {
    this.image = image;
    this.tables = tables;
  }

  /** Adds all nodes, and returns the root's address. */
  addRoot(message: ProtobufMessage, tree: PathNode): number {
    const meaning = this.tables.meanings?.numberOf(meaningOfMessage(message, this.tables.rules)) ?? 0;
    return this.add({ address: 0, child: 0 }, tree, { record: { ...ROOT, meaning }, message });
  }

  private add(parent: Parent, node: PathNode, step: Step): number {
    const { record, message, index = 0, whenUnset = 0, chosenAt = 0 } = step;
    const imageNode: Parent = { address: this.image.reserve(NODE_WORDS), child: 0 };
    let table: number;
    let keyWords: number[] = [];
    if (message === null || record.shape === SHAPES.repeated || node.keys.size === 0) {
      table = this.tables.plain(message);
      this.addElements(imageNode, node, step);
    } else if (record.shape === SHAPES.map) {
      table = this.addEntryTable(message);
      keyWords = this.addKeys(imageNode, node, message);
    } else {
      table = this.addFields(imageNode, node, message);
    }
    const words = [node.slot, parent.address, imageNode.child, parent.child, index, whenUnset, chosenAt];
    this.image.put(imageNode.address, [...fieldWords(table, record), ...words, ...keyWords]);
    parent.child = imageNode.address;
    if (node.slot !== NO_SLOT) this.bySlot[node.slot] = imageNode.address;
    return imageNode.address;
  }

  /** Adds the wanted elements of a repeated field, or the wanted bytes of a `bytes` value. */
  private addElements(imageNode: Parent, node: PathNode, { record, message }: Step): void {
    const isList = record.shape === SHAPES.repeated;
    if (!isList && record.type !== TYPES.bytes.type) return;
    const element = { ...record, shape: SHAPES.singular, ...(!isList && { type: RAW_BYTE, meaning: 0 }) };
    for (const [index, child] of [...node.indexes].toSorted(([a], [b]) => b - a)) {
      this.add(imageNode, child, { record: element, message, index });
    }
  }

  /** Adds the wanted fields of a message, and the oneof members that can replace them. Returns its table. */
  private addFields(imageNode: Parent, node: PathNode, message: ProtobufMessage): number {
    const oneofs = new Map<number, number>();
    for (const { name, oneof } of message.fields) {
      if (oneof >= 0 && node.keys.has(name) && !oneofs.has(oneof)) oneofs.set(oneof, this.image.reserve(1));
    }
    const own = new Map<ProtobufField, FieldOverride>();
    for (const field of message.fields) {
      const child = node.keys.get(field.name);
      const chosenAt = oneofs.get(field.oneof) ?? 0;
      if (child === undefined && chosenAt === 0) continue;
      const step = { ...this.whenUnset(message, field), message: field.message, chosenAt };
      // A member that fills no slot stays out of its parent's list of children.
      const address =
        child === undefined ? this.add({ ...imageNode }, new PathNode(), step) : this.add(imageNode, child, step);
      own.set(field, { address, isWanted: true });
    }
    return this.tables.add(message, own);
  }

  private whenUnset(message: ProtobufMessage, field: ProtobufField): Pick<Step, 'record' | 'whenUnset'> {
    const { rules, names } = this.tables;
    const record = this.tables.recordOf(message, field);
    const hasRules = rules !== undefined && meaningOfMessage(message, rules)?.fields !== undefined;
    if (field.presence === 'implicit') return { record, whenUnset: hasRules ? IMPLICIT : HAS_DEFAULT };
    if (!hasRules || !readsAsDefault(field, rules))
      return { record, whenUnset: this.tables.meanings !== null && isNullable(field, rules) ? IS_NULLABLE : 0 };
    const value = defaultOf(field);
    const words = new Int32Array(2);
    if (typeof value === 'string') words.set(value === '' ? [] : names.addAll([value]));
    else if (typeof value === 'number') new Float64Array(words.buffer)[0] = value;
    else if (Array.isArray(value)) this.needsDeclaredBytes ||= value.length > 0;
    else new BigInt64Array(words.buffer)[0] = BigInt(value as bigint | boolean);
    return { record: { ...record, defaultWords: [words[0]!, words[1]!] }, whenUnset: EXPLICIT };
  }

  /** Adds a map's entry table. It gets a private copy of the value field, which the kernel changes for each key. */
  private addEntryTable(entry: ProtobufMessage): number {
    const { image, tables } = this;
    const value = entry.byNumber.get(2)!;
    const record = tables.recordOf(entry, value);
    const address = image.add(fieldWords(tables.plain(value.message), record));
    return tables.add(entry, new Map([[value, { address, isWanted: false }]]));
  }

  /** Adds the wanted values of a map. Returns the members `keys`, `keyCount` and `otherValues` of the map's node. */
  private addKeys(imageNode: Parent, node: PathNode, entry: ProtobufMessage): number[] {
    const { image, tables } = this;
    const value = entry.byNumber.get(2)!;
    const step = { record: tables.recordOf(entry, value), message: value.message };
    const keys = [...node.keys].flatMap(([key, child]) => {
      const number = keyNumber(entry.byNumber.get(1)!, key);
      return number === null ? [] : [{ number, text: Buffer.from(key), address: this.add(imageNode, child, step) }];
    });
    const words = keys
      .toSorted((a, b) => Number(a.number - b.number) || a.text.compare(b.text))
      .flatMap(({ number, text, address }) => [
        Number(number & 0xffffffffn),
        Number(number >> 32n),
        image.addBytes(text),
        address,
      ]);
    return [image.add(words), keys.length, tables.plain(value.message)];
  }
}

/**
 * Returns a string key's length, or another key's 64 bits. Returns null if no key is spelled like this, as `01` or
 * `-0`.
 */
function keyNumber({ type }: ProtobufField, key: string): bigint | null {
  if (type === 'string') return Buffer.from(key).toString() === key ? BigInt(Buffer.byteLength(key)) : null;
  if (type === 'bool') return key === 'true' || key === 'false' ? BigInt(key === 'true') : null;
  if (!/^-?\d{1,20}$/.test(key)) return null;
  const bits = BigInt.asUintN(64, BigInt(key));
  const value = type === 'uint64' || type === 'fixed64' ? bits : BigInt.asIntN(64, bits);
  return String(value) === key ? bits : null;
}
