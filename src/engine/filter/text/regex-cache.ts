/**
 * The compiled patterns of a thread, in several instances of the engine. An instance can only be emptied as a whole.
 *
 * A list of filters uses its patterns round-robin, so dropping the oldest would drop each just before its next use.
 * Instead, one instance takes the whole overflow while the others keep their patterns. That role moves on now and then,
 * so that unused patterns go in the end.
 */
import { refuse } from '../../../core/error-codes.js';
import {
  DIVIDED_INSTANCE_BYTES_MIN,
  OVERFLOWS_PER_INSTANCE,
  SHARED_INSTANCE_BYTES_MIN,
  SHARED_INSTANCES_MAX,
} from '../../../core/limits/regex-limits.js';
import type { RegexInstance, RegexProgram } from './regex-instance.js';

export class RegexCache {
  readonly #instances: RegexInstance[] = [];
  readonly #instancesMax: number;
  readonly #create: () => RegexInstance;
  #overflows = 0;

  constructor(create: (bytes: number) => RegexInstance, bytesMax: number) {
    const bytes = Math.max(bytesMax, SHARED_INSTANCE_BYTES_MIN);
    this.#instancesMax = Math.min(Math.floor(bytes / DIVIDED_INSTANCE_BYTES_MIN) || 1, SHARED_INSTANCES_MAX);
    this.#create = () => create(Math.floor(bytes / this.#instancesMax));
  }

  get memoryBytes(): number {
    return this.#instances.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0);
  }

  find(source: string): RegexProgram | undefined {
    for (const instance of this.#instances) {
      const program = instance.find(source);
      if (program !== undefined) return program;
    }
    return undefined;
  }

  /** Finds or compiles a pattern. Refuses one that is invalid, or needs more than `fuel`. */
  compile(source: string, fuel: number, instance = this.find(source)?.instance ?? this.#makeRoom()): RegexProgram {
    let program = instance.compile(source, fuel);
    // If the memory was full, the instance is empty now.
    if (program === undefined && instance.usedFuel <= fuel) program = instance.compile(source, fuel);
    if (program !== undefined && program.compileFuel <= fuel) return program;
    return refuse(
      'invalid_request',
      'The pattern is too complex for the regex engine. Simplify it. If it ignores case, use fewer classes that span ' +
        'most of Unicode, such as `\\p{Any}` or `[\\Sa-z]`. Write `[\\s\\S]` for any character.',
    );
  }

  #makeRoom(): RegexInstance {
    const instances = this.#instances;
    const open = instances.find(({ hasRoom }) => hasRoom);
    if (open !== undefined) return open;
    if (instances.length < this.#instancesMax) return instances[instances.push(this.#create()) - 1]!;
    const emptied = instances[Math.floor(this.#overflows++ / OVERFLOWS_PER_INSTANCE) % instances.length]!;
    emptied.reset();
    return emptied;
  }
}
