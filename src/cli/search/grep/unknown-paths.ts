/** Warns of paths in `--keep`, `--hide` and `--hash` that the first records lack. A misspelt one hides nothing. */
import { existsSync } from 'node:fs';
import { pathsOf, rulesOf } from '../../../engine/scan/plan/field-lists.js';
import { fieldsOf } from '../../../views/tasks/trial/field-tree.js';
import { allMissing, seekPaths, SUGGESTIONS_MAX } from '../../../views/tasks/trial/missing-paths.js';
import { recordTree } from '../../../views/tasks/trial/record-tree.js';
import { figure } from '../../terminal-text.js';
import type { GrepRun } from './shared.js';

export async function unknownPathNotes({ question, sample, payloads, status }: GrepRun): Promise<string[]> {
  const paths = pathsOf(question.filter);
  const rules = rulesOf(paths);
  const missing = allMissing(paths);
  const entersKey = rules.key.action === 'enter';
  for await (const { found, reading } of sample.readings(payloads, () => missing.size > 0)) {
    // This fetches the key's schema.
    if (entersKey) await payloads.decodedKey(found);
    const parts = 'record' in found ? found.record : { timestamp: 0n };
    const whole = recordTree(parts, reading.datum, entersKey ? reading.keyDatum : null);
    // A line has neither key nor headers, so it can't tell whether their paths are right.
    const tree = 'record' in found ? whole : { payload: whole.payload };
    seekPaths(missing, paths, tree, fieldsOf(tree, rules).fields);
  }
  const { length } = sample.records;
  const none = length < status.examined ? `none of the first ${figure(length)} records` : 'no record';
  const sought = [...missing].filter(([, { tries }]) => tries > 0);
  return sought.slice(0, SUGGESTIONS_MAX).map(([index, { meant }]) => {
    const { list, text } = paths[index]!;
    const fact = `--${list} lists \`${text}\`, but ${none} has it`;
    // The shell expands an unquoted `users.*` to `users.json` if there is such a file.
    if (text.includes('.') && existsSync(text)) return `${fact}; a file has that name, so put a path with * in quotes`;
    return meant === undefined ? fact : `${fact}; did you mean \`${meant}\`?`;
  });
}
