/** What a worker keeps of the programs and patterns that it has compiled. */
import { expect, it, vi } from 'vitest';
import { PROCESS_CLOCK } from '../../../../src/core/clock.js';
import { rustRegexEngine } from '../../../../src/engine/filter/text/rust-regex.js';
import { ScanCompiler } from '../../../../src/engine/scan/compile/compile.js';
import { planFilterText } from '../../../../src/engine/scan/plan/plan-filter.js';
import { packedForThread } from '../../../../src/api/msgpack.js';
import { loadRegexModule } from '../../../../workers/regex-module.js';

const engine = rustRegexEngine(loadRegexModule());

function programOf(compiler: ScanCompiler, ...patterns: string[]): unknown {
  const filters = patterns.map((one) => planFilterText({ dialect: 'cel', filter_text: `a.matches("${one}")` }, ''));
  const packed = packedForThread({ filters, schemas: [] });
  const spec = new SharedArrayBuffer(packed.length);
  new Uint8Array(spec).set(packed);
  return compiler.compiledFilters(patterns.join(), spec).program;
}

it('a program that no longer runs gives way to new ones, and one that runs stays', () => {
  let nowMs = 0;
  const compiler = new ScanCompiler(engine, { ...PROCESS_CLOCK, nowMs: () => nowMs });
  const [idle, running] = [programOf(compiler, 'i+d'), programOf(compiler, 'r+u')];
  for (const minute of [1, 2, 3]) {
    nowMs = minute * 60_000;
    programOf(compiler, `n+${minute}`);
    expect(programOf(compiler, 'r+u') === running).toBe(true);
  }
  expect(programOf(compiler, 'i+d') === idle).toBe(false);
});

it('checking the largest program compiles each pattern once, and then the cache keeps only what fits its memory', async () => {
  const compile = vi.fn((pattern: string) => engine.compile(pattern, false));
  const compiler = new ScanCompiler({ ...engine, compile }, PROCESS_CLOCK);
  const patterns = Array.from({ length: 64 }, (_, n) => `a+${n}`);
  programOf(compiler, ...patterns, ...patterns);
  compiler.regex.compile(patterns.at(-1)!, false);
  expect(compile).toHaveBeenCalledTimes(64);
  // The mock's results hold the patterns.
  compile.mockClear();
  await new Promise((resolve) => setImmediate(resolve));
  gc!();
  compiler.regex.compile(patterns[0]!, false);
  expect(compile).toHaveBeenCalledTimes(1);
});

it('programs share their patterns, also if those are more than the cache keeps', () => {
  const compiler = new ScanCompiler(engine, PROCESS_CLOCK);
  const patterns = Array.from({ length: 64 }, (_, n) => `a+${n}`);
  const inUse = [patterns, patterns.toReversed(), patterns.toSorted()].flatMap((order) => {
    programOf(compiler, ...order);
    // As a program does at its first record.
    return order.map((pattern) => compiler.regex.compile(pattern, false));
  });
  expect(new Set(inUse).size).toBe(64);
});
