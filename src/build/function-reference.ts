/** Derives the table of CEL functions in the docs, and the console's list of them, from their declarations. */
import { parametersAt } from '../engine/filter/functions/call.js';
import type { CelFunction, Example, Parameter, Signature } from '../engine/filter/functions/declaration.js';
import { IP_NOTATIONS } from '../engine/filter/functions/ip-addresses.js';
import { FUNCTIONS } from '../engine/filter/functions/table.js';
import type { ValueType } from '../engine/filter/functions/value-types.js';
import { code, codeList, table } from './markdown.js';

export const CONSOLE_FUNCTIONS_FILE = 'src/console/cel/functions.ts';

/** Maps each type of the CEL type checker to the type names that `POST /v1/fields` reports. */
const SAMPLED_TYPES: Readonly<Record<ValueType, readonly string[]>> = {
  null: [],
  'a condition': ['bool'],
  'an integer': ['int'],
  'a double': ['double', 'decimal'],
  'a string': ['string'],
  bytes: [],
  'a list or an object': ['list', 'map'],
  'a time': ['timestamp'],
  'a duration': ['duration'],
};

/**
 * The functions whose result has a type that no sampled field has. Their methods take a parameter of that name, and are
 * offered only for it: the checker takes any string for a range, but hardly any field is one.
 */
const SPECIAL_RESULTS: ReadonlyMap<string, string> = new Map([...IP_NOTATIONS, ['or', 'optional']]);
const SPECIAL_TYPES: ReadonlySet<string> = new Set(SPECIAL_RESULTS.values());

/** The whole table in Markdown. */
export function functionTable(): string {
  const rows = Array.from(FUNCTIONS.values(), (declared) => [
    codeList(callsOf(declared)),
    declared.description,
    exampleText(declared.example),
  ]);
  return table(['Function', 'Gives', 'Example'], rows);
}

/** Overloads that differ only in their first parameter are one call, such as `size(text | bytes)`. */
function callsOf({ name, form, overloads }: CelFunction): string[] {
  const firstsByRest = new Map<string, Set<string>>();
  for (const { takes } of overloads) {
    const [first = '', ...others] = takes.map((parameter) => parameter.name);
    const rest = others.join(', ');
    firstsByRest.set(rest, (firstsByRest.get(rest) ?? new Set<string>()).add(first));
  }
  return Array.from(firstsByRest, ([rest, firsts]) => {
    const first = [...firsts].join(' | ');
    if (form === 'function') return `${name}(${rest === '' ? first : `${first}, ${rest}`})`;
    return `${first.includes('|') ? `(${first})` : first}.${name}(${rest})`;
  });
}

function exampleText({ call, gives, payload, key, headers = {} }: Example): string {
  const parts = [
    ...(payload === undefined ? [] : [code(payload)]),
    ...(key === undefined ? [] : [`the key ${code(visible(key))}`]),
    ...Object.entries(headers).map(([name, value]) => `the header ${code(`${name}: ${visible(value)}`)}`),
  ];
  return `${code(call)} is ${code(gives)}${parts.length === 0 ? '' : ` for ${parts.join(' and ')}`}`;
}

function visible(text: string): string {
  return text.replaceAll(/\p{Cc}/gu, (control) => String.raw`\x${Buffer.from(control).toString('hex')}`);
}

/** The source of `CONSOLE_FUNCTIONS_FILE`. The console can't import the declarations, whose bodies need Node. */
export function consoleFunctions(): string {
  const rows = Array.from(FUNCTIONS.values(), (declared) => {
    const { name, form, description, overloads } = declared;
    const targets = parametersAt(overloads, 0).flatMap((target) =>
      SPECIAL_TYPES.has(target.name) ? target.name : target.types.flatMap((type) => SAMPLED_TYPES[type]),
    );
    const results = overloads.flatMap(({ gives }) => gives.flatMap((type) => SAMPLED_TYPES[type]));
    const row = {
      name,
      description,
      call: completionOf(declared),
      ...(form === 'method' && { of: [...new Set(targets)] }),
      gives: SPECIAL_RESULTS.has(name) ? [SPECIAL_RESULTS.get(name)] : [...new Set(results)],
    };
    return `  ${JSON.stringify(row)},\n`;
  });
  return `/** The functions that the editor offers. \`npm run generate\` writes this file from \`src/engine/filter/functions/\`. */

export interface OfferedFunction {
  readonly name: string;
  readonly description: string;
  /** What is typed for it. The caret goes to the \`|\`. */
  readonly call: string;
  /** For a method, the types that it is offered for: those of fields, or "optional", "address" or "range". */
  readonly of?: readonly string[];
  /** The types that its result may have. */
  readonly gives: readonly string[];
}

// oxfmt-ignore
export const OFFERED_FUNCTIONS: readonly OfferedFunction[] = [
${rows.join('')}];
`;
}

function completionOf({ name, form, completion, overloads }: CelFunction): string {
  const inside = completion ?? argumentTemplate(overloads[0]!, form);
  return inside.includes('|') ? `${name}(${inside})` : `${name}(${inside})|`;
}

/** Returns the argument template for autocompletion, with `|` for the caret. Strings after the first get quotes. */
function argumentTemplate({ takes }: Signature, form: CelFunction['form']): string {
  const isText = ({ types }: Parameter): boolean => types.length === 1 && types[0] === 'a string';
  const placeholders = takes.map((parameter, at) => (at > 0 && isText(parameter) ? '"|"' : '|'));
  const [first = '', ...others] = form === 'method' ? placeholders.slice(1) : placeholders;
  return [first, ...others.map((placeholder) => placeholder.replace('|', ''))].join(', ');
}
