/** Advice for arguments of `winnow grep` that were given in the wrong position. */
import { existsSync } from 'node:fs';
import { schemeOf } from '../../../config/remote-url.js';
import { refuse } from '../../../core/error-codes.js';
import { CEL_MARK } from '../../../api/filter-mark.js';
import { shellWord } from '../../../core/shell-word.js';
import { namedClusters } from '../../input/named-clusters.js';
import { pathsIn } from '../../option-flags.js';
import type { GrepArguments } from './arguments.js';

const FIELD_PATH = /^[a-z_]\w*(\.\w+|\[\d+\])*$/i;
const FILE_ENDING = /\.(\w*json\w*|log|txt|csv|avro|gz|zst|\d+)$/i;

/**
 * Returns advice if an input was given instead of the expression. It quotes no address, which may have a password.
 * A file name may be meant as search text, so it must be `isAlone`, or come with a flag such as `--select` or `--key`.
 */
export function missingExpression(text: string, options: GrepArguments, isAlone = false): string | undefined {
  const flag = flagOf(options);
  const rest = [
    options.key !== undefined && `--key ${shellWord(options.key)}`,
    options.latest && '--latest',
    flag && `${flag} PATHS`,
    options.every && '--every INTERVAL',
  ].filter(Boolean);
  if ((rest.length === 0 && !isAlone) || !isInput(text, options)) return undefined;
  const command = ['winnow grep true INPUT', ...rest].join(' ');
  return `An input stands where the expression belongs. For all records, write: ${command}`;
}

/**
 * Returns advice for `winnow grep app.log 'level == "error"'`, whose expression would be reported as a missing file.
 * It is only a guess, because a file may have a field's name. So it refuses only if there is no input to search.
 */
export function swappedAdvice(first: string, files: readonly string[], options: GrepArguments): string | undefined {
  if (!files.some((file) => seemsCondition(file) && !isInput(file, options)) || !isInput(first, options))
    return undefined;
  const advice = 'The expression comes first, and then the inputs: winnow grep EXPRESSION INPUT';
  return files.some((file) => file === '-' || isInput(file, options)) ? advice : refuse('invalid_request', advice);
}

/** Returns advice for `winnow grep -f ids 'level == "error"' app.log`. */
export function expressionBesideList([first = '']: readonly string[], options: GrepArguments): string | undefined {
  if (options.file === undefined || !(first === 'true' || seemsCondition(first)) || isInput(first, options))
    return undefined;
  return '-f replaces the expression, so every argument is an input. For both, write: winnow grep -f FILE INPUT | winnow grep EXPRESSION';
}

/** True for `path == "/health"`, but not for `logs/day=1/a.json`. */
function seemsCondition(text: string): boolean {
  return CEL_MARK.test(text) && (!text.includes('/') || /["']/.test(text));
}

function isInput(text: string, options: GrepArguments): boolean {
  return schemeOf(text) !== undefined || existsSync(text) || namedClusters(options).nameIn(text) !== undefined;
}

/** Returns advice if the input `name` doesn't exist, and looks like a field. */
export function missingComma(name: string, options: GrepArguments): string | undefined {
  const flag = flagOf(options);
  if (flag === undefined || !FIELD_PATH.test(name) || FILE_ENDING.test(name) || existsSync(name)) return undefined;
  const paths = [...pathsIn(options.countBy ?? options.select!), name];
  return `If this is a field, join the paths with a comma and no space: ${flag} ${paths.join(',')}`;
}

/** Returns advice if the input `name` doesn't exist, and may be a topic of the service that the user works with. */
export function missingAddress(name: string): string | undefined {
  const [, source] = /^([\w-]+)\/./.exec(name) ?? [];
  if (!process.env['WINNOW_ADDRESS'] || source === undefined || existsSync(source)) return undefined;
  return 'If this is a topic of the service, add --address "$WINNOW_ADDRESS". The variable alone is not used here.';
}

function flagOf({ countBy, select }: GrepArguments): string | undefined {
  if (countBy !== undefined) return '--count-by';
  return select === undefined ? undefined : '--select';
}
