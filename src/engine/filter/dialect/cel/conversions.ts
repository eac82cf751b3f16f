/**
 * The conversions to and from expressions. Each compiles what it was given and what it wrote, so that a filter beyond
 * the limits of either language is refused.
 */
import { Refusal, refuse } from '../../../../core/error-codes.js';
import type { LoweredFilter } from '../../ir.js';
import { optionDefaults } from '../filter-options.js';
import type { OptionRules, CompileFilter, ConvertFilter, ConvertOptions } from '../compiled-filter.js';
import { compileIii } from '../iii/compile.js';
import { laserText } from '../laser/build.js';
import { compileLaser } from '../laser/compile.js';
import { netText } from '../net/build.js';
import { compileNet } from '../net/compile.js';
import { compileCel } from './compile.js';
import { translateTo } from './convert-from-cel.js';
import { expressionOf } from './convert-to-cel.js';
import { III_TARGET } from './convert-to-iii.js';
import { LASER_TARGET } from './convert-to-laser.js';
import { NET_TARGET } from './convert-to-net.js';

const FAULTS_NOTE =
  'Both filters select the same of the records that both can read. They may differ in which records are faults.';
const HEADERS_NOTE = '`net` ignores headers, while CEL rejects a record whose `agdx.ct` names another codec.';

/** The conversions from an expression, by the name of the other language. */
export const FROM_CEL: Readonly<Record<string, ConvertFilter>> = {
  laser: fromCel(compileLaser, (text) => laserText({ expr: translateTo(LASER_TARGET, text), codec: 'json' }), [
    'The filter names the codec `json` and the fault policy `stop`. Change them there if you need others.',
  ]),
  net: fromCel(compileNet, (text) => netText(translateTo(NET_TARGET, text)), [
    'Run it with `fault_policy: stop` to keep the default of CEL.',
    HEADERS_NOTE,
  ]),
  iii: fromCel(compileIii, (text) => JSON.stringify(translateTo(III_TARGET, text)), [
    'Run it with `document: input`, which is --document input on the command line.',
  ]),
};

function fromCel(compile: CompileFilter, write: (text: string) => string, notes: readonly string[]): ConvertFilter {
  return (text, options) => {
    compileCel(text, { strict: true, regex: options.regex });
    return { text: accepted(compile, write(text), options), notes: [...notes, FAULTS_NOTE] };
  };
}

/** The conversion to an expression, for the language with this compiler and these settings. */
export function toCel(compile: CompileFilter, rules: OptionRules | null): ConvertFilter {
  return (text, options) => {
    const { regex, netCompat, document } = options;
    const filterOptions = rules === null ? {} : { filterOptions: { ...optionDefaults(rules), netCompat, document } };
    const { lowered, warnings } = compile(text, { strict: false, regex, ...filterOptions });
    if (lowered.mismatchPolicy === 'pass') {
      const detail = '`mismatch_policy: pass` has no exact form in CEL, where other records count as mismatches.';
      refuse('invalid_request', detail, { field: '/mismatch_policy' });
    }
    const ignored = warnings.map(({ pointer, hint }) => `Ignored ${pointer}: ${hint}`);
    return {
      text: accepted(compileCel, expressionOf(lowered.root), options),
      notes: [...ignored, ...settingsNotes(lowered), FAULTS_NOTE],
    };
  };
}

function settingsNotes({ codec, schemaRefs, faultPolicy, foreignPolicy, heedsHeaders }: LoweredFilter): string[] {
  const settings = [
    ...(codec === 'headers_only' ? [] : [`--codec ${codec}`]),
    ...schemaRefs.map((id) => `--schema-ref ${id}`),
    // As in the other languages, an unset field of Protobuf then has no default.
    ...(codec === 'protobuf' ? ['--cel-version 1'] : []),
    ...(faultPolicy === 'stop' ? [] : [`--fault-policy ${faultPolicy}`]),
    ...(foreignPolicy === 'reject' ? [] : [`--foreign-policy ${foreignPolicy}`]),
  ];
  return [
    ...(settings.length === 0 ? [] : [`To keep the filter's settings, run it with ${settings.join(' ')}.`]),
    ...(heedsHeaders ? [] : [HEADERS_NOTE]),
  ];
}

/** Checks that the converted text compiles. A refusal omits its position, because the user never sees that text. */
function accepted(compile: CompileFilter, text: string, { regex }: ConvertOptions): string {
  try {
    compile(text, { strict: true, regex });
    return text;
  } catch (thrown) {
    if (!(thrown instanceof Refusal) || thrown.code !== 'invalid_request') throw thrown;
    const { detail, limit, given } = thrown.problem;
    const excess = limit === undefined || given === undefined ? {} : { limit, given };
    return refuse('invalid_request', `The other language refuses the result. ${detail.split('\n')[0]!}`, excess);
  }
}
