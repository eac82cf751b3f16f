/** Reporters that write as each test file ends, so that a long run can be followed, or stopped without losing anything. */
import { appendFileSync } from 'node:fs';
import type { Reporter } from 'vitest/node';
import { testSuite } from '../support/fuzz-mode.js';

/** Appends a line for each file: its seconds, path, suite, project and outcome. `.ci/run` shows the slowest. */
export function fileTimes(output: string): Reporter {
  return {
    onTestModuleEnd(module) {
      const { collectDuration, duration } = module.diagnostic();
      const seconds = ((collectDuration + duration) / 1000).toFixed(1);
      const words = [seconds, module.relativeModuleId, testSuite, module.project.name, module.state()];
      appendFileSync(output, `${words.join(' ')}\n`);
    },
  };
}

/** Prints the errors of a file's tests, hooks and imports. Vitest itself keeps them until the end of the run. */
export const EARLY_FAILURES: Reporter = {
  onTestModuleEnd(module) {
    const { project, children, relativeModuleId } = module;
    for (const part of [module, ...children.allSuites(), ...children.allTests()]) {
      const name = part.type === 'module' ? relativeModuleId : `${relativeModuleId} > ${part.fullName}`;
      for (const error of part.type === 'test' ? (part.result().errors ?? []) : part.errors()) {
        project.vitest.logger.error(`\nFAILED |${project.name}| ${name}`);
        project.vitest.logger.printError(error, { project });
      }
    }
  },
};
