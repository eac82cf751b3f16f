/** What a worker keeps of the programs that it has compiled. */
import { expect, it } from 'vitest';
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
  return compiler.prepareFilters(patterns.join(), spec, () => false)!.program;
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
