/**
 * Patches the WebAssembly of `rregex`, so that `rust-regex.ts` can bound its time and its memory. The engine has no
 * option for either. The patch doesn't change what matches.
 *
 * 1. Every loop decrements a fuel counter in memory, and traps once the fuel is used up.
 * 2. The allocator is replaced. The original, `wee_alloc`, fragments so badly that each pattern with a `.` takes
 *    260 KB, even in a shared instance. The new one keeps a free list for each block size, and traps at a limit.
 * 3. The stack pointer is exported, because a trap leaves it where it was.
 *
 * The format is described in https://webassembly.github.io/spec/core/binary/.
 */
import { crc32 } from 'node:zlib';
import { CELLS, STACK_POINTER } from '../src/engine/filter/text/regex-instance.js';

/**
 * The binary that this patch is for. It has no names, so its functions are given by their place in the code section.
 * In a new release, `allocate` is the only function with `memory.grow`, and `free` is what `__wbindgen_free` ends in.
 */
const BINARY = { crc32: 0x9514e0be, allocate: 279, free: 255 };

const [EXPORT_SECTION, CODE_SECTION, GLOBAL_KIND] = [7, 10, 3];
const [I32, NO_RESULT] = [0x7f, 0x40];
const [TRAP, LOOP, IF, END, BR_TABLE, RETURN, DROP] = [0x00, 0x03, 0x04, 0x0b, 0x0e, 0x0f, 0x1a];
const [GET, SET, LOAD, STORE, MEMORY_SIZE, MEMORY_GROW, CONST] = [0x20, 0x21, 0x28, 0x36, 0x3f, 0x40, 0x41];
const [F32_CONST, F64_CONST, LT_S, GT_U, CLZ, PREFIX] = [0x43, 0x44, 0x48, 0x4b, 0x67, 0xfc];
const [ADD, SUB, AND, OR, SHL, SHR_U] = [0x6a, 0x6b, 0x71, 0x72, 0x74, 0x76];

type Code = readonly number[];

/** Encodes a number from 0 on as LEB128, in a form that is right both as signed and as unsigned. */
const encode = (value: number): Code => (value < 0x40 ? [value] : [(value & 0x7f) | 0x80, ...encode(value >>> 7)]);
const int = (value: number): Code => [CONST, ...encode(value)];
const get = (local: number): Code => [GET, local];
const set = (local: number, value: Code): Code => [...value, SET, local];
const op = (left: Code, opcode: number, right: Code): Code => [...left, ...right, opcode];
const load = (address: Code): Code => [...address, LOAD, 2, 0];
const store = (address: Code, value: Code): Code => [...address, ...value, STORE, 2, 0];
const when = (condition: Code, ...body: Code[]): Code => [...condition, IF, NO_RESULT, ...body.flat(), END];

const [FUEL, TOP, LIMIT] = [int(CELLS.fuel), int(CELLS.top), int(CELLS.limit)];
const BURN_FUEL = Uint8Array.from([
  ...store(FUEL, op(load(FUEL), SUB, int(1))),
  ...when(op(load(FUEL), LT_S, int(0)), [TRAP]),
]);

/** Both functions of the allocator use these locals, after their parameters. */
const [SHIFT, UNITS, LIST, BLOCK, BYTES] = [3, 4, 5, 6, 7];
const LOCALS = [1, 6, I32];

/** A block has `(UNITS + 1) << SHIFT` bytes: 16, 32 … 128, and then four sizes for each power of two. */
function findFreeList(size: Code): Code {
  const last = op(size, SUB, int(1));
  const index = op(op(get(SHIFT), SHL, int(3)), ADD, get(UNITS));
  return [
    set(SHIFT, op(int(29), SUB, [...op(last, OR, int(64)), CLZ])),
    set(UNITS, op(last, SHR_U, get(SHIFT))),
    set(LIST, op(int(CELLS.freeLists), ADD, op(index, SHL, int(2)))),
  ].flat();
}

/** `allocate(alignment, size)`. A block whose size is a multiple of 64 is aligned to 64, and any other to 16. */
function writeAllocate(): Code {
  const pagesLacking = op(op(op(load(TOP), SHR_U, int(16)), ADD, int(1)), SUB, [MEMORY_SIZE, 0]);
  return [
    LOCALS,
    findFreeList(get(1)),
    set(BLOCK, load(get(LIST))),
    when(get(BLOCK), store(get(LIST), load(get(BLOCK))), get(BLOCK), [RETURN]),
    set(BYTES, op(op(get(UNITS), ADD, int(1)), SHL, get(SHIFT))),
    set(BLOCK, op(load(TOP), ADD, op(op(int(0), SUB, load(TOP)), AND, int(63)))),
    when(op(get(BYTES), AND, int(63)), set(BLOCK, load(TOP))),
    store(TOP, op(get(BLOCK), ADD, get(BYTES))),
    when(op(load(TOP), GT_U, load(LIMIT)), [TRAP]),
    when(op(int(0), LT_S, pagesLacking), pagesLacking, [MEMORY_GROW, 0, DROP]),
    get(BLOCK),
    [END],
  ].flat();
}

/** `free(block, alignment, size)`. A free block starts with the address of the next one. */
function writeFree(): Code {
  return [LOCALS, findFreeList(get(2)), store(get(0), load(get(LIST))), store(get(LIST), get(0)), [END]].flat();
}

/** How many LEB128 numbers follow each opcode. `skipInstruction` handles the irregular ones. */
const IMMEDIATES = new Uint8Array(256).fill(1, 0x02, 0x05).fill(1, 0x20, 0x27).fill(2, 0x28, 0x3f).fill(1, 0x3f, 0x43);
for (const opcode of [0x0c, 0x0d, 0x10, 0xd0, 0xd2]) IMMEDIATES[opcode] = 1;
for (const opcode of [0x11, 0x1c]) IMMEDIATES[opcode] = 2;
/** The same for the opcodes after `PREFIX`. */
const PREFIXED_IMMEDIATES = [0, 0, 0, 0, 0, 0, 0, 0, 2, 1, 2, 1, 2, 1, 2, 1, 1, 1];

class Reader {
  readonly bytes: Uint8Array;
  at = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  readNumber(): number {
    let value = 0;
    for (let shift = 0; ; shift += 7) {
      const byte = this.bytes[this.at++]!;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
  }

  /** Reads a length, and that many bytes. */
  readSized(): Uint8Array {
    const length = this.readNumber();
    return this.bytes.subarray(this.at, (this.at += length));
  }

  /** Returns the opcode. */
  skipInstruction(): number {
    const opcode = this.bytes[this.at++]!;
    let numbers = IMMEDIATES[opcode]!;
    if (opcode === BR_TABLE) numbers = this.readNumber() + 1;
    else if (opcode === PREFIX) numbers = PREFIXED_IMMEDIATES[this.readNumber()]!;
    else if (opcode === F32_CONST || opcode === F64_CONST) this.at += opcode === F32_CONST ? 4 : 8;
    while (numbers-- > 0) this.readNumber();
    return opcode;
  }
}

/** Returns the patched binary. Throws if it is given another binary than the one that the patch is for. */
export function patchRegexBinary(binary: Uint8Array): Uint8Array<ArrayBuffer> {
  if (crc32(binary) !== BINARY.crc32) throw new Error('rregex.wasm is damaged or of another version: reinstall winnow');
  const reader = new Reader(binary);
  const parts = [binary.subarray(0, (reader.at = 8))];
  while (reader.at < binary.length) {
    const id = reader.readNumber();
    const section = reader.readSized();
    const patched = id === CODE_SECTION ? patchCode(section) : id === EXPORT_SECTION ? addExport(section) : [section];
    parts.push(Uint8Array.of(id), ...withSize(patched));
  }
  return Buffer.concat(parts);
}

function withSize(parts: readonly Uint8Array[]): Uint8Array[] {
  return [Uint8Array.from(encode(parts.reduce((sum, { length }) => sum + length, 0))), ...parts];
}

/** The stack pointer is global 0. */
function addExport(section: Uint8Array): Uint8Array[] {
  const reader = new Reader(section);
  const count = reader.readNumber();
  const entry = [STACK_POINTER.length, ...Buffer.from(STACK_POINTER), GLOBAL_KIND, 0];
  return [Uint8Array.from([...encode(count + 1), ...entry]), section.subarray(reader.at)];
}

function patchCode(section: Uint8Array): Uint8Array[] {
  const reader = new Reader(section);
  const bodies = Array.from({ length: reader.readNumber() }, () => addFuel(reader.readSized()));
  bodies[BINARY.allocate] = [Uint8Array.from(writeAllocate())];
  bodies[BINARY.free] = [Uint8Array.from(writeFree())];
  return [Uint8Array.from(encode(bodies.length)), ...bodies.flatMap(withSize)];
}

function addFuel(body: Uint8Array): Uint8Array[] {
  const reader = new Reader(body);
  // Each group of locals has a count and a type.
  for (let numbers = 2 * reader.readNumber(); numbers > 0; numbers--) reader.readNumber();
  const parts: Uint8Array[] = [];
  let start = 0;
  while (reader.at < body.length) {
    if (reader.skipInstruction() === LOOP) parts.push(body.subarray(start, (start = reader.at)), BURN_FUEL);
  }
  return [...parts, body.subarray(start)];
}
