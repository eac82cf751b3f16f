/**
 * Asks RE2 itself about the patterns of a CEL expression. We run them on another engine, which takes some that RE2
 * refuses, such as `\p{Emoji}`. An expression with one of those works here, but not in other programs that run CEL.
 */
import type { WrappedRE2Interface } from 're2-wasm/build/wasm/re2.js';
import { lazyModule } from '../../core/lazy-module.js';
import { byteOffset } from '../../core/text-place.js';
import type { FilterWarning } from '../../engine/filter/dialect/compiled-filter.js';
import { patternsOf } from '../filter-options.js';
import { shown } from '../terminal-text.js';

interface Bindings {
  readonly WrappedRE2: new (
    pattern: string,
    ...flags: [false, false, false]
  ) => WrappedRE2Interface & { delete(): void };
}

/** The library's main file rewrites JavaScript's syntax to RE2's, which would hide refusals. This one doesn't. */
const bindings = lazyModule<Bindings>('re2-wasm', '../wasm/re2.js');

export type Re2Warning = Omit<FilterWarning, 'reason'> & { readonly reason: 're2_refuses' | 're2_not_checked' };

/** Returns a warning for each pattern of a valid expression that RE2 doesn't accept. */
export async function re2Warnings(text: string): Promise<Re2Warning[]> {
  return (await patternsOf(text)).flatMap(({ pattern, start }) => {
    const objection = objectionTo(pattern);
    return objection === undefined ? [] : [{ pointer: '', position: byteOffset(text, start), ...objection }];
  });
}

function objectionTo(pattern: string): Pick<Re2Warning, 'reason' | 'hint'> | undefined {
  try {
    const compiled = new (quietBindings().WrappedRE2)(pattern, false, false, false);
    const error = compiled.ok() ? undefined : shown(compiled.error());
    // RE2's heap has 16 MB and can't grow.
    compiled.delete();
    if (error === undefined) return undefined;
    return {
      reason: 're2_refuses',
      hint: `RE2 refuses this pattern (${error}). Winnow runs it, but other programs may not.`,
    };
  } catch (thrown) {
    const why = whyNotChecked(thrown);
    return { reason: 're2_not_checked', hint: `RE2 could not check this pattern, because ${why}. Winnow runs it.` };
  }
}

/** Loads the library with `console.warn` muted. It captures that function, and prints build advice before it throws. */
function quietBindings(): Bindings {
  const { warn } = console;
  console.warn = () => undefined;
  try {
    return bindings();
  } finally {
    console.warn = warn;
  }
}

/** Throws again unless the error is one of the library's two known limits. */
function whyNotChecked(thrown: unknown): string {
  if (thrown instanceof EvalError) return 'it does not load with --disallow-code-generation-from-strings';
  if (thrown instanceof WebAssembly.RuntimeError) return 'it ran out of memory';
  throw thrown;
}
