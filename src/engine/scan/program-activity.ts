/**
 * Remembers which filters of a program are active, from one slice to the next. Most slices begin with all filters active,
 * so they only have to undo the few changes of the slice before.
 *
 * Invariant: nothing else calls `setActive` on the program of a scan.
 */
import { onceForEach } from '../../core/once-for-each.js';
import type { Program } from '../filter/compiled/program.js';

export class ProgramActivity {
  readonly #program: Program;
  /** The state of every filter that isn't in `#exceptions`. */
  #isActive = false;
  readonly #exceptions = new Set<number>();

  constructor(program: Program) {
    this.#program = program;
  }

  setAll(isActive: boolean): void {
    const program = this.#program;
    if (isActive === this.#isActive) for (const filter of this.#exceptions) program.setActive(filter, isActive);
    else for (let filter = 0; filter < program.count; filter++) program.setActive(filter, isActive);
    this.#isActive = isActive;
    if (this.#exceptions.size > 0) this.#exceptions.clear();
  }

  set(filter: number, isActive: boolean): void {
    this.#program.setActive(filter, isActive);
    if (isActive === this.#isActive) this.#exceptions.delete(filter);
    else this.#exceptions.add(filter);
  }
}

export const activityOf: (program: Program) => ProgramActivity = onceForEach((program) => new ProgramActivity(program));
