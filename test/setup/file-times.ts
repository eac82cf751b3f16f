/** A reporter that appends a line for each test file: its seconds, its path and the suite. `.ci/run` shows the slowest. */
import { appendFileSync } from 'node:fs';
import type { Reporter } from 'vitest/node';
import { testSuite } from '../support/fuzz-mode.js';

export function fileTimes(output: string): Reporter {
  return {
    onTestModuleEnd(module) {
      const { collectDuration, duration } = module.diagnostic();
      const seconds = ((collectDuration + duration) / 1000).toFixed(1);
      appendFileSync(output, `${seconds} ${module.relativeModuleId} ${testSuite}\n`);
    },
  };
}
