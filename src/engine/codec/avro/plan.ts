/**
 * Compiles writer schemas and the paths that filters read ("wanted" paths) into one flat bytecode program
 * (`instructions.ts`) for the WebAssembly kernel. It stores each wanted value in a slot, and only validates the others.
 *
 * Nested records are inlined, so a datum is mostly read by going straight through the program. A record becomes a
 * procedure if it is recursive, or if it is large and used more than once. There is one procedure for each node of the
 * path tree at which the record occurs, and a shared one that only validates.
 *
 * Invariants: DEPTH is emitted only if the schema can nest too deep and that level hasn't already been checked on every
 * path. There is always a deeper DEPTH between two nested calls, so calls can't exceed the depth limit. The program's
 * size is bounded.
 */
import { refuse } from '../../../core/error-codes.js';
import { AVRO_PLAN_WORDS_MAX } from '../../../core/limits/limits.js';
import { NONE, type PathTrie } from '../path-trie.js';
import * as op from './instructions.js';
import type { AvroArray, AvroMap, AvroRecord, AvroSchema, AvroTuple, AvroType, AvroUnion } from './schema.js';
import { SchemaFacts } from './schema-facts.js';
import { TypeTable } from './type-table.js';

const ROOT = 0;

/** Inlining a small record is faster than a call. Inlining stops once the program is large, to bound its size. */
const SMALL_RECORD_TYPES = 32;
const SMALL_PROGRAM_WORDS = 16_384;

export interface AvroPlan {
  readonly code: readonly number[];
  /** Where the program of each schema starts. */
  readonly entries: readonly number[];
  /** The types of the wanted values. */
  readonly types: TypeTable;
  /** The wanted keys in UTF-8, which MAP instructions point into. */
  readonly keys: Uint8Array;
}

/**
 * Compiles `schemas` for the paths in `trie`. Refuses with `invalid_request` and `limit` if the program gets too large.
 */
export function planWalk(
  trie: PathTrie,
  schemas: readonly AvroSchema[],
  maxDepth: number,
  isTyped: boolean = false,
): AvroPlan {
  const planner = new Planner(trie, maxDepth, new TypeTable(isTyped));
  const entries = schemas.map(({ root }) => planner.program(root));
  return { code: planner.words, entries, types: planner.types, keys: trie.keyBytes };
}

/** A procedure that will be written later, and the words to patch with its address. */
interface PendingProcedure {
  start: number;
  readonly words: number[];
  readonly write: () => void;
}

class Planner {
  readonly words: number[] = [];
  readonly types: TypeTable;
  private readonly trie: PathTrie;
  private readonly maxDepth: number;
  private readonly encoder = new TextEncoder();
  /** What is known about the current schema. */
  private facts = new SchemaFacts({ kind: 'null' });
  private isDepthBound = false;
  /** Programs of records by node of the path tree. */
  private programs = new Map<AvroRecord, Map<number, PendingProcedure>>();
  private waiting: PendingProcedure[] = [];
  /** Values begun since the last instruction that counted. */
  private pending = 0;
  /** The address of the last instruction if it skips a span of values and can be extended, otherwise NONE. */
  private span = NONE;
  /** The deepest level that has been checked on every path to this point. */
  private checked = NONE;
  /** True while levels are counted from the root of a datum. */
  private isRooted = true;

  constructor(trie: PathTrie, maxDepth: number, types: TypeTable) {
    this.types = types;
    this.trie = trie;
    this.maxDepth = maxDepth;
  }

  /** Writes the program for one schema and returns its address. */
  program(root: AvroType): number {
    this.facts = new SchemaFacts(root);
    this.isDepthBound = this.facts.height > this.maxDepth;
    this.programs = new Map();
    this.waiting = [];
    const address = this.words.length;
    this.begin(true);
    this.value(root, ROOT, 0, false);
    this.count(op.END);
    // Writing a procedure may queue more procedures, or refer to earlier ones.
    for (const waiting of this.waiting) {
      waiting.start = this.words.length;
      waiting.write();
    }
    for (const { words, start } of this.waiting) {
      for (const word of words) this.words[word] = start;
    }
    return address;
  }

  private begin(isRooted: boolean): void {
    this.pending = 0;
    this.isRooted = isRooted;
    // The caller of a procedure has already checked the depth of the record itself.
    this.checked = isRooted ? NONE : 0;
  }

  /** Emits code that reads a `type` at `level`. `isCounted` is true if the enclosing block has counted the value. */
  private value(type: AvroType, node: number, level: number, isCounted: boolean): void {
    if (this.needsDepthCheck(level)) this.read(op.DEPTH, level);
    this.checked = Math.max(this.checked, level);
    if (type.kind === 'union') return this.union(type, node, level, isCounted);
    if (type.kind === 'hidden') return this.value(type.type, NONE, level, isCounted);
    if (!isCounted) this.pending++;
    const slot = this.slotOf(node);
    const meaning = slot === NONE ? 0 : this.types.meaningOf(type);
    // A logical type's index overwrites the slot's end position. So for bytes, store their type, which gives the end.
    const isTypedBytes = meaning !== 0 && (type.kind === 'bytes' || type.kind === 'fixed');
    if (isTypedBytes) this.read(op.TUPLE, slot, this.types.entryOf(type));
    this.plainValue(type, node, isTypedBytes ? NONE : slot, level);
    if (meaning !== 0) this.read(op.TYPED, slot, meaning);
  }

  private plainValue(
    type: Exclude<AvroType, { kind: 'union' | 'hidden' }>,
    node: number,
    slot: number,
    level: number,
  ): void {
    switch (type.kind) {
      case 'record':
        if (this.shouldInline(type)) return this.fields(type, node, level);
        this.count(op.CALL, NONE, level);
        this.deferProcedure(this.words.length - 2, type, node, () => {
          this.begin(false);
          this.fields(type, node, 0);
          this.count(op.RETURN);
        });
        return;
      case 'array':
        return this.array(type, node, slot, level);
      case 'map':
        return this.map(type, node, slot, level);
      case 'enum':
        return this.read(op.ENUM, slot, type.symbols.length, slot === NONE ? NONE : this.types.namesOf(type));
      case 'constant':
        if (slot !== NONE) this.read(op.CONSTANT, slot, this.types.plainEntryOf(type));
        return;
      case 'tuple':
        return this.tuple(type, node, slot, level);
      case 'promoted':
        if (slot === NONE) return this.skip(op.SCALARS[type.from]);
        this.read(op.SCALARS[type.from], slot);
        return this.read(op.PROMOTED, slot, op.SCALARS[type.to]);
      case 'null':
        if (slot !== NONE) this.read(op.NULL, slot);
        return;
      case 'bytes':
        this.read(op.BYTES, slot);
        return this.picks(node);
      case 'fixed':
        if (type.size > 0 || node !== NONE) this.read(op.FIXED, slot, Math.min(type.size, op.OPERAND_MAX));
        return this.picks(node);
      default:
        if (slot === NONE) this.skip(op.SCALARS[type.kind]);
        else this.read(op.SCALARS[type.kind], slot);
    }
  }

  /** True if a value at `level` may be too deep and no earlier instruction checks that. */
  private needsDepthCheck(level: number): boolean {
    return this.isDepthBound && level > this.checked && (!this.isRooted || level > this.maxDepth);
  }

  /** True if the record should be inlined: it is used only once, or both it and the program are small. */
  private shouldInline(type: AvroRecord): boolean {
    if (this.facts.isMentionedOnce(type)) return true;
    return this.facts.sizeOf(type) <= SMALL_RECORD_TYPES && this.words.length <= SMALL_PROGRAM_WORDS;
  }

  private fields(type: AvroRecord, node: number, level: number): void {
    const slot = this.slotOf(node);
    if (slot !== NONE) this.read(op.OBJECT, slot, this.types.entryOf(type));
    for (const field of type.fields) this.value(field.type, this.childByKey(node, field.name), level + 1, false);
    if (slot !== NONE) this.read(op.OBJECT_END, slot);
  }

  private tuple(type: AvroTuple, node: number, slot: number, level: number): void {
    if (slot !== NONE) this.read(op.TUPLE, slot, this.types.entryOf(type));
    const children = new Map(this.indexChildren(node).map((child) => [this.trie.indexAt[child]!, child]));
    for (const [index, item] of type.items.entries()) this.value(item, children.get(index) ?? NONE, level + 1, false);
  }

  private union(type: AvroUnion, node: number, level: number, isCounted: boolean): void {
    this.count(op.UNION, type.branches.length);
    const table = this.words.length;
    for (let word = 0; word < 2 * type.branches.length; word++) this.emit(0);
    const checked = this.checked;
    /** The jumps to patch with the end of the union, each with the word that holds its value count. */
    const ends: { readonly target: number; readonly added: number }[] = [];
    let last = NONE;
    for (const [index, branch] of type.branches.entries()) {
      const entry = table + 2 * index;
      const start = this.words.length;
      this.pending = 0;
      this.checked = checked;
      this.value(branch, node, level + 1, isCounted);
      if (this.words.length === start) {
        // This branch emits no code, so it jumps straight to the end.
        this.words[entry + 1] = this.pending;
        ends.push({ target: entry, added: entry + 1 });
        continue;
      }
      this.words[entry] = start;
      last = this.words.length;
      this.count(op.JUMP, NONE);
      ends.push({ target: last + 2, added: last + 1 });
    }
    // The last branch needs no jump. Its values are counted after the union, so the other branches subtract them.
    let begun = 0;
    if (last !== NONE) {
      begun = this.words[last + 1]!;
      this.words.length = last;
    }
    for (const { target, added } of ends) {
      if (target === last + 2) continue;
      this.words[target] = this.words.length;
      this.words[added]! -= begun;
    }
    this.pending = begun;
    this.checked = checked;
  }

  private array(type: AvroArray, node: number, slot: number, level: number): void {
    const children = this.indexChildren(node);
    if (children.length === 0 && isScalar(type.items) && !this.needsDepthCheck(level + 1)) {
      this.count(op.LEAVES, slot, this.entryOf(type, slot), op.SCALARS[type.items.kind]);
      return;
    }
    const header = this.header(op.ARRAY, slot, type);
    const targets = this.words.length;
    for (const child of children) this.emit(this.trie.indexAt[child]!, NONE);
    this.emit(NONE, NONE);
    const checked = this.checked;
    this.loop(header, type.items, level);
    for (const [address, child] of children.entries()) {
      this.words[targets + 2 * address + 1] = this.words.length;
      this.item(header, type.items, child, level, checked);
    }
    this.words[header + op.HEADER_AFTER] = this.words.length;
    this.checked = checked;
  }

  private map(type: AvroMap, node: number, slot: number, level: number): void {
    const header = this.header(op.MAP, slot, type);
    const children = node === NONE ? [] : keyChildrenOf(this.trie, node);
    this.emit(children.length);
    const targets = this.words.length;
    for (const child of children) this.emit(this.trie.keyLength[child]!, this.trie.keyStart[child]!, NONE);
    const checked = this.checked;
    this.loop(header, type.values, level);
    for (const [address, child] of children.entries()) {
      this.words[targets + 3 * address + 2] = this.words.length;
      const from = this.trie.below[child]!;
      const to = this.trie.belowEnd[child]!;
      if (from < to) this.read(op.CLEAR, from, to);
      this.item(header, type.values, child, level, checked);
    }
    this.words[header + op.HEADER_AFTER] = this.words.length;
    this.checked = checked;
  }

  /** Emits an ARRAY or MAP without its targets, and returns its address. */
  private header(code: number, slot: number, type: AvroType): number {
    const header = this.words.length;
    this.count(code, slot, NONE, NONE, NONE, this.entryOf(type, slot));
    return header;
  }

  /** Emits the NEXT that fetches the first item, and the code for unwanted items. */
  private loop(header: number, type: AvroType, level: number): void {
    this.words[header + op.HEADER_FIRST] = this.words.length;
    this.count(op.NEXT, header);
    this.words[header + op.HEADER_BODY] = this.words.length;
    this.item(header, type, NONE, level, this.checked);
  }

  private item(header: number, type: AvroType, node: number, level: number, checked: number): void {
    this.checked = checked;
    this.value(type, node, level + 1, true);
    this.count(op.NEXT, header);
  }

  /** Emits a PICK for each byte of a `bytes` or `fixed` that is wanted by index. */
  private picks(node: number): void {
    for (const child of this.indexChildren(node)) {
      const slot = this.slotOf(child);
      if (slot !== NONE) this.read(op.PICK, slot, this.trie.indexAt[child]!);
    }
  }

  /** Returns the entry of `type` in the type table, or NONE if the value isn't wanted. */
  private entryOf(type: AvroType, slot: number): number {
    return slot === NONE ? NONE : this.types.entryOf(type);
  }

  /**
   * Arranges to patch `word` with the address of the procedure for `type` at `node`. Only the first `write` is used.
   */
  private deferProcedure(word: number, type: AvroRecord, node: number, write: () => void): void {
    const known = this.programs.getOrInsertComputed(type, () => new Map());
    let waiting = known.get(node);
    if (waiting === undefined) {
      waiting = { start: NONE, words: [], write };
      known.set(node, waiting);
      this.waiting.push(waiting);
    }
    waiting.words.push(word);
  }

  /** Emits an instruction with the number of values started so far, which it needs if it fails. */
  private read(code: number, ...operands: readonly number[]): void {
    this.span = NONE;
    this.emit(code, this.pending, ...operands);
  }

  /** Emits an instruction that adds the values started so far to the count. */
  private count(code: number, ...operands: readonly number[]): void {
    this.read(code, ...operands);
    this.pending = 0;
  }

  /** Skips one unwanted scalar, extending the previous instruction if possible. */
  private skip(kind: number): void {
    const { words } = this;
    if (this.span !== NONE && words[this.span] === kind + op.SPAN_OF) {
      words[this.span + 1]!++;
      return this.emit(this.pending);
    }
    this.span = words.length;
    this.emit(kind + op.SPAN_OF, 1, this.pending);
  }

  private emit(...words: readonly number[]): void {
    if (this.words.length + words.length > AVRO_PLAN_WORDS_MAX) {
      refuse(
        'invalid_request',
        'The Avro schemas and the fields that the filters read are too complex for one scan. Use fewer or smaller schemas, or read fewer fields.',
        {
          limit: AVRO_PLAN_WORDS_MAX,
        },
      );
    }
    this.words.push(...words);
  }

  private slotOf(node: number): number {
    return node === NONE ? NONE : this.trie.slotOf[node]!;
  }

  private childByKey(node: number, key: string): number {
    if (node === NONE) return NONE;
    const bytes = this.encoder.encode(key);
    return this.trie.childByKey(node, bytes, 0, bytes.length);
  }

  /** Returns the node's array-element children in ascending order, without indexes that no array can reach. */
  private indexChildren(node: number): number[] {
    const children: number[] = [];
    if (node === NONE) return children;
    const { firstIndex, nextIndex, indexAt } = this.trie;
    for (let child = firstIndex[node]!; child !== NONE; child = nextIndex[child]!) {
      if (indexAt[child]! <= op.OPERAND_MAX) children.push(child);
    }
    return children;
  }
}

function isScalar(type: AvroType): type is AvroType & { readonly kind: keyof typeof op.SCALARS } {
  return type.kind in op.SCALARS;
}

/** Returns the node's keyed children in the order that the kernel searches: by length, then by bytes. */
function keyChildrenOf(trie: PathTrie, node: number): number[] {
  const children: number[] = [];
  const start = trie.tableStart[node]!;
  for (let bucket = start; bucket <= start + trie.tableMask[node]!; bucket++) {
    for (let child = trie.table[bucket]!; child !== NONE; child = trie.nextInBucket[child]!) children.push(child);
  }
  const { keyBytes, keyLength, keyStart } = trie;
  const keyOf = (child: number) => keyBytes.subarray(keyStart[child], keyStart[child]! + keyLength[child]!);
  return children.toSorted((a, b) => keyLength[a]! - keyLength[b]! || Buffer.compare(keyOf(a), keyOf(b)));
}
