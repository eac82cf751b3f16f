/**
 * One instance of the Rust regex engine, as `workers/regex-patch.ts` has patched it. It holds many compiled patterns,
 * within a limit on its memory. We call its WebAssembly exports directly, because its JavaScript API leaks memory.
 *
 * Invariants:
 * - A call that runs out of fuel has changed only its own pattern and the allocator, whose code burns no fuel. That
 *   pattern is abandoned, and its memory stays in use until the next `reset`.
 * - After any other trap, such as at the memory limit, the instance is reset.
 *
 * ABI: `rregex_new(ptr, len) → [regex, error, failed]` and `rregex_isMatch(regex, ptr, len) → 0|1` both take
 * ownership of (and free) the bytes at `ptr`, which must come from `__wbindgen_malloc(len, 1)` with that same length.
 * `error` is an index into the table of external references, where the engine has put its message.
 */
import { refuse } from '../../../core/error-codes.js';

/** The heap starts where the binary's initial memory ends. The engine's own data ends 44 KiB earlier. */
const HEAP_START = 23 * 65_536;

/** The addresses of the 32-bit cells that the patch uses. The heap is in use up to `top`, and may grow up to `limit`. */
export const CELLS = {
  fuel: HEAP_START - 2048,
  top: HEAP_START - 2044,
  limit: HEAP_START - 2040,
  freeLists: HEAP_START - 1024,
} as const;
export const STACK_POINTER = 'stack_pointer';

export const UNLIMITED_FUEL = 2 ** 30 - 1;

/** New programs may fill this share of the memory. The rest is for texts, and for caches that grow later. */
const FILLED_SHARE_MAX = 15 / 16;

/** A shorter text is copied by a loop, because `set(subarray)` would allocate a view. */
const COPY_BY_LOOP_BYTES_MAX = 128;

/** The exports that we use, under more readable names. */
interface Exports {
  readonly memory: WebAssembly.Memory;
  readonly stackPointer: { value: number };
  readonly references: WebAssembly.Table;
  readonly addReference: () => number;
  readonly freeReference: (index: number) => void;
  readonly allocate: (length: number, align: number) => number;
  readonly compile: (pointer: number, length: number) => [number, number, number];
  readonly isMatch: (regex: number, pointer: number, length: number) => number;
  readonly free: (regex: number, isFinalized: 0) => void;
}

export interface RegexProgram {
  readonly instance: RegexInstance;
  readonly source: string;
  /** 0 once the instance has dropped the program. */
  pointer: number;
  readonly compileFuel: number;
  /** The fuel of all its searches so far. */
  searchFuel: number;
  /** A pattern that is known to be valid, and has this program as its form for ASCII texts. */
  validated: string | undefined;
}

export class RegexInstance {
  /** The fuel that the last `compile` or `search` used. */
  usedFuel = 0;
  readonly #exports: Exports;
  readonly #programs = new Map<string, RegexProgram>();
  /** The stack grows down from here, and the engine's data lies above. */
  readonly #stackStart: number;
  readonly #initialData: Uint8Array;
  #bytes = new Uint8Array(0);
  #cells = new Int32Array(0);

  constructor(module: WebAssembly.Module, memoryBytesMax: number) {
    const exports = (this.#exports = instantiate(module));
    this.#view().set([UNLIMITED_FUEL, HEAP_START, Math.min(memoryBytesMax, 2 ** 30) - 1], CELLS.fuel >> 2);
    // The first reference grows the table. Without it in `#initialData`, the table would grow after each reset.
    exports.freeReference(exports.addReference());
    this.#stackStart = exports.stackPointer.value;
    const top = this.#view()[CELLS.top >> 2]!;
    this.#initialData = this.#bytes.slice(this.#stackStart, top);
  }

  get memoryBytes(): number {
    return this.#exports.memory.buffer.byteLength;
  }

  get hasRoom(): boolean {
    const cells = this.#view();
    return cells[CELLS.top >> 2]! < FILLED_SHARE_MAX * cells[CELLS.limit >> 2]!;
  }

  find(source: string): RegexProgram | undefined {
    return this.#programs.get(source);
  }

  /** Drops all programs, and makes the instance behave exactly like a new one. Its memory is reused. */
  reset(): void {
    for (const program of this.#programs.values()) program.pointer = 0;
    this.#programs.clear();
    this.#view();
    this.#bytes.set(this.#initialData, this.#stackStart);
  }

  /** Finds or compiles a pattern. Returns undefined if fuel or memory ran out. Refuses a pattern that is invalid. */
  compile(source: string, fuel: number): RegexProgram | undefined {
    this.usedFuel = 0;
    const known = this.#programs.get(source);
    if (known !== undefined) return known;
    const utf8 = new TextEncoder().encode(source);
    let result: [number, number, number];
    try {
      result = this.#exports.compile(this.#copyIn(utf8, 0, utf8.length, fuel), utf8.length);
    } catch (thrown) {
      return this.#recover(thrown, fuel);
    }
    this.usedFuel = fuel - this.#view()[CELLS.fuel >> 2]!;
    const [pointer, error, failed] = result;
    if (failed !== 0) {
      const message = String(this.#exports.references.get(error));
      this.#cells[CELLS.fuel >> 2] = UNLIMITED_FUEL;
      this.#exports.freeReference(error);
      refuse('invalid_request', `The pattern does not compile: ${message}`);
    }
    const program = {
      instance: this,
      source,
      pointer,
      compileFuel: this.usedFuel,
      searchFuel: 0,
      validated: undefined,
    };
    return this.#programs.getOrInsert(source, program);
  }

  /** Returns undefined if fuel or memory ran out. The program is then dropped. It must not have been dropped before. */
  search(program: RegexProgram, bytes: Uint8Array, start: number, end: number, fuel: number): boolean | undefined {
    try {
      const found = this.#exports.isMatch(program.pointer, this.#copyIn(bytes, start, end, fuel), end - start);
      this.usedFuel = fuel - this.#view()[CELLS.fuel >> 2]!;
      program.searchFuel = Math.min(program.searchFuel + this.usedFuel, UNLIMITED_FUEL);
      return found !== 0;
    } catch (thrown) {
      this.#forget(program);
      return this.#recover(thrown, fuel);
    }
  }

  free(program: RegexProgram): void {
    if (program.pointer === 0) return;
    this.#view()[CELLS.fuel >> 2] = UNLIMITED_FUEL;
    this.#exports.free(program.pointer, 0);
    this.#forget(program);
  }

  #forget(program: RegexProgram): void {
    program.pointer = 0;
    this.#programs.delete(program.source);
  }

  /** Sets the fuel for the next call, and returns the address of a copy of the bytes. */
  #copyIn(bytes: Uint8Array, start: number, end: number, fuel: number): number {
    const length = end - start;
    const pointer = this.#exports.allocate(length, 1);
    this.#view()[CELLS.fuel >> 2] = fuel;
    const memory = this.#bytes;
    if (length > COPY_BY_LOOP_BYTES_MAX) memory.set(bytes.subarray(start, end), pointer);
    else for (let i = 0; i < length; i++) memory[pointer + i] = bytes[start + i]!;
    return pointer;
  }

  #recover(thrown: unknown, fuel: number): undefined {
    const fuelLeft = this.#view()[CELLS.fuel >> 2]!;
    const isTrap = thrown instanceof WebAssembly.RuntimeError;
    this.usedFuel = Math.max(0, fuel - fuelLeft);
    this.#cells[CELLS.fuel >> 2] = 0;
    this.#exports.stackPointer.value = this.#stackStart;
    if (!isTrap || fuelLeft >= 0) this.reset();
    if (!isTrap) throw thrown;
    return undefined;
  }

  /** Returns the memory as cells. Renews the views if the memory has grown, which detaches them. */
  #view(): Int32Array {
    if (this.#cells[0] === undefined) {
      this.#bytes = new Uint8Array(this.#exports.memory.buffer);
      this.#cells = new Int32Array(this.#exports.memory.buffer);
    }
    return this.#cells;
  }
}

/**
 * The exports that we call only need the imports that build an error value (here, its text). The
 * other imports report a panic, or build results that we never ask for.
 */
function instantiate(module: WebAssembly.Module): Exports {
  const text = (pointer: number, length: number): string =>
    new TextDecoder().decode(new Uint8Array(named.memory.buffer, pointer, length));
  const imports: Record<string, unknown> = {};
  for (const { name } of WebAssembly.Module.imports(module)) {
    imports[name] = (): never => {
      throw new WebAssembly.RuntimeError(`unexpected call of ${name}`);
    };
  }
  imports['__wbindgen_error_new'] = imports['__wbindgen_string_new'] = text;
  // The four constants that generated code keeps in the table are read only through imports that are never called.
  imports['__wbindgen_init_externref_table'] = (): number => named.references.grow(4);
  const { exports } = new WebAssembly.Instance(module, { wbg: imports });
  const named = {
    memory: exports['memory'],
    stackPointer: exports[STACK_POINTER],
    references: exports['__wbindgen_export_2'],
    addReference: exports['__externref_table_alloc'],
    freeReference: exports['__externref_table_dealloc'],
    allocate: exports['__wbindgen_malloc'],
    compile: exports['rregex_new'],
    isMatch: exports['rregex_isMatch'],
    free: exports['__wbg_rregex_free'],
  } as unknown as Exports;
  (exports['__wbindgen_start'] as () => void)();
  return named;
}
