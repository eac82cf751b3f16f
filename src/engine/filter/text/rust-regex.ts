/**
 * Implements `RegexEngine` directly on the WebAssembly exports of the Rust regex engine.
 *
 * The JavaScript API that ships with the module leaks memory, so we don't use it. Here each compiled pattern has its
 * own instance, which is garbage collected with its filter. A search copies UTF-8 bytes in and gets a boolean back.
 *
 * A search allocates nothing on the JavaScript heap, and frees what it allocates inside the instance. An instance that
 * has trapped is never used again. The caller supplies the module, because this folder does no I/O.
 *
 * ABI: `rregex_new(ptr, len) → [regex, error, failed]` and `rregex_isMatch(regex, ptr, len) → 0|1` both take
 * ownership of (and free) the bytes at `ptr`, which must come from `__wbindgen_malloc(len, 1)` with that same length.
 * `error` is an index into the table of external references, where the engine has put its message.
 * `__wbg_rregex_free(regex, 0)` frees a compiled pattern.
 */
import { Refusal, refuse } from '../../../core/error-codes.js';
import { REGEX_MEMORY_BYTES_MAX } from '../../../core/limits/compiled-limits.js';
import type { CompiledRegex, RegexEngine } from './regex.js';

/** The exports that we use from one instance, under more readable names. */
interface Engine {
  readonly memory: WebAssembly.Memory;
  readonly allocate: (length: number, align: number) => number;
  readonly compile: (pointer: number, length: number) => [number, number, number];
  readonly isMatch: (regex: number, pointer: number, length: number) => number;
  readonly free: (regex: number, isFinalized: 0) => void;
  readonly references: WebAssembly.Table;
}

/**
 * Engine flag for simple Unicode case folding. Patterns cannot hold flags of their own
 * (docs/contract/laser-filter.md §3).
 */
const FOLD_CASE = '(?i)';

/**
 * Creates a regex engine from the compiled module.
 *
 * `compile` refuses with `invalid_request` and the engine's message if the pattern doesn't parse, exceeds the engine's
 * fixed limit of 10 MiB per program, or runs out of memory. The contract's limits are tighter and are checked earlier.
 *
 * `search` needs valid UTF-8, which the engine does not check. If the engine traps, it throws a `backend` refusal, and
 * the next search gets a fresh instance.
 */
export function rustRegexEngine(
  given: WebAssembly.Module | (() => WebAssembly.Module),
  _memoryBytesMax: number = REGEX_MEMORY_BYTES_MAX,
): RegexEngine {
  const module = (): WebAssembly.Module => (typeof given === 'function' ? given() : given);
  let brief: RustRegex | undefined;
  return {
    compileBriefly(pattern) {
      return (brief ??= new RustRegex(module(), '')).changeTo(pattern);
    },
    compile(pattern, caseInsensitive) {
      if (!caseInsensitive) return new RustRegex(module(), pattern);
      try {
        return new RustRegex(module(), FOLD_CASE + pattern);
      } catch (thrown) {
        // The message quotes the pattern with our flag in it. Compile again to get one that shows the user's own text.
        if (thrown instanceof Refusal) compileIn(instantiate(module()), pattern);
        throw thrown;
      }
    },
  };
}

class RustRegex implements CompiledRegex {
  readonly #module: WebAssembly.Module;
  #pattern: string;
  #engine: Engine;
  #regex: number;
  #memory: Uint8Array;
  #trapped = false;

  constructor(module: WebAssembly.Module, pattern: string) {
    this.#module = module;
    this.#pattern = pattern;
    this.#engine = instantiate(module);
    this.#regex = compileIn(this.#engine, pattern);
    this.#memory = new Uint8Array(this.#engine.memory.buffer);
  }

  get memoryBytes(): number {
    return this.#engine.memory.buffer.byteLength;
  }

  search(bytes: Uint8Array, start: number, end: number): boolean {
    if (this.#trapped) this.#renew();
    const length = end - start;
    try {
      const pointer = this.#engine.allocate(length, 1) >>> 0;
      // The memory may have grown in this call or the one before, which detaches the view.
      if (this.#memory.byteLength === 0) this.#memory = new Uint8Array(this.#engine.memory.buffer);
      const memory = this.#memory;
      // PERF: a loop, because `set(subarray)` would allocate a view for each search.
      for (let i = 0; i < length; i++) memory[pointer + i] = bytes[start + i]!;
      return this.#engine.isMatch(this.#regex, pointer, length) !== 0;
    } catch (thrown) {
      if (!(thrown instanceof WebAssembly.RuntimeError)) throw thrown;
      this.#trapped = true;
      return refuse('backend', `The regex engine failed while searching ${length} bytes: ${thrown.message}`);
    }
  }

  /** Compiles another pattern in the same instance. If that is refused, the pattern stays what it was. */
  changeTo(pattern: string): this {
    if (this.#trapped) this.#renew();
    if (pattern === this.#pattern) return this;
    // If compiling throws, the instance has leaked the error message or has trapped, so it must be replaced.
    this.#trapped = true;
    const regex = compileIn(this.#engine, pattern);
    this.#engine.free(this.#regex, 0);
    [this.#pattern, this.#regex, this.#trapped] = [pattern, regex, false];
    return this;
  }

  #renew(): void {
    this.#engine = instantiate(this.#module);
    this.#regex = compileIn(this.#engine, this.#pattern);
    this.#memory = new Uint8Array(this.#engine.memory.buffer);
    this.#trapped = false;
  }
}

function compileIn(engine: Engine, pattern: string): number {
  const utf8 = new TextEncoder().encode(pattern);
  try {
    const pointer = engine.allocate(utf8.length, 1) >>> 0;
    new Uint8Array(engine.memory.buffer).set(utf8, pointer);
    const [regex, error, failed] = engine.compile(pointer, utf8.length);
    if (failed === 0) return regex >>> 0;
    const message = engine.references.get(error);
    return refuse('invalid_request', `The pattern does not compile: ${String(message)}`);
  } catch (thrown) {
    if (!(thrown instanceof WebAssembly.RuntimeError)) throw thrown;
    return refuse(
      'invalid_request',
      `The pattern is too complex for the regex engine (${thrown.message}). Simplify it.`,
    );
  }
}

/**
 * Creates an instance. The exports we call only need the imports that build an error value (here, its text) and report
 * a panic. The other imports build results that we never ask for.
 */
function instantiate(module: WebAssembly.Module): Engine {
  const text = (pointer: number, length: number): string =>
    new TextDecoder().decode(new Uint8Array(engine.memory.buffer, pointer >>> 0, length >>> 0));
  const imports: Record<string, unknown> = {};
  for (const { name } of WebAssembly.Module.imports(module)) {
    imports[name] = (): never => {
      throw new WebAssembly.RuntimeError(`unexpected call of ${name}`);
    };
  }
  imports['__wbindgen_error_new'] = text;
  imports['__wbindgen_string_new'] = text;
  imports['__wbindgen_throw'] = (pointer: number, length: number): never => {
    throw new WebAssembly.RuntimeError(text(pointer, length));
  };
  // The four constants that generated code keeps in the table are read only through imports that are never called.
  imports['__wbindgen_init_externref_table'] = (): void => {
    engine.references.grow(4);
  };
  const { exports } = new WebAssembly.Instance(module, { wbg: imports });
  const engine = {
    memory: exports['memory'],
    allocate: exports['__wbindgen_malloc'],
    compile: exports['rregex_new'],
    isMatch: exports['rregex_isMatch'],
    free: exports['__wbg_rregex_free'],
    references: exports['__wbindgen_export_2'],
  } as Engine;
  (exports['__wbindgen_start'] as () => void)();
  return engine;
}
