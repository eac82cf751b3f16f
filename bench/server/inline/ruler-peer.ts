/** Starts the Java program in event-ruler/, which matches messages in its own process, without any call. */
import { execFileSync, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { cacheFolder, endingWithUs } from '../../../test/support/installed.js';
import type { Matcher } from './matchers.js';
import type { Matches } from './subscribers.js';

/** The build doesn't copy Java's sources to dist/. */
const SOURCES = join(import.meta.dirname, '../../../../bench/server/inline/event-ruler');

export function startRuler(rules: readonly object[], messages: readonly string[]): Matcher {
  const folder = cacheFolder('bench-event-ruler-2.1.0');
  if (!existsSync(join(folder, 'Matcher.class'))) {
    const fetch = ['-q', '-B', '-f', join(SOURCES, 'pom.xml'), 'dependency:copy-dependencies'];
    execFileSync('mvn', [...fetch, `-DoutputDirectory=${folder}`], { stdio: 'inherit' });
    execFileSync('javac', ['-cp', `${folder}/*`, '-d', folder, join(SOURCES, 'Matcher.java')], { stdio: 'inherit' });
  }
  // Otherwise idle compiler threads end, and take their CPU time out of the process's sum.
  const options = ['-XX:-UseDynamicNumberOfCompilerThreads', '-cp', `${folder}:${folder}/*`];
  const child = spawn(...endingWithUs('KILL', 'java', [...options, 'Matcher']), { stdio: ['pipe', 'pipe', 'inherit'] });
  const answers = createInterface(child.stdout)[Symbol.asyncIterator]();
  const lines = [`${rules.length} ${messages.length}`, ...rules.map((rule) => JSON.stringify(rule)), ...messages];
  child.stdin.write(`${lines.join('\n')}\n`);
  return {
    name: 'event-ruler',
    pid: child.pid!,
    async match(passes) {
      child.stdin.write(`${passes}\n`);
      return [JSON.parse((await answers.next()).value as string) as Matches[]];
    },
    close: () => void child.stdin.end(),
  };
}
