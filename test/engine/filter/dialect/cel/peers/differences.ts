/**
 * The differences from cel-go that Winnow has on purpose. They are the table "Differences from cel-go" in
 * docs/contract/expressions.md: the same rows, with the same examples.
 *
 * An *allowance* accepts a different result only if cel-go took a certain step on certain values. For example, it isn't
 * enough that an expression has a `/`. cel-go must have divided two integers with a remainder.
 */
import type { Answer, Step } from './cel-go.js';
import type { PeerValue, Question } from './compare.js';
import { createRecord, type PeerRecord } from './records.js';

export interface Allowance {
  /** True in Winnow for `SAMPLE`, or unknown if `isUnknown`. cel-go has another result. */
  readonly example: string;
  readonly isUnknown?: true;
  readonly covers: (step: Step, question: Question) => boolean;
}

export const SAMPLE: PeerRecord = createRecord(
  'proto3',
  '{"big":9223372036854775807,"size":1,"ratio":19.99,"state":2,"stock":{"7":1},"o":{"n":1},"raw":"YQ==","ns":[1],"took":"1s","at":"2026-01-31T08:00:00Z"}',
);

/** The functions in docs/reference/cel-functions.md that cel-go doesn't have in any form. */
export const OWN_FUNCTIONS: readonly string[] = ['search', 'json', 'hex', 'bigEndian', 'decoded'];

const COMPARISON = /^(?:_(?:[=!<>]=|[<>])_|@in)$/;
const ARITHMETIC = /^(?:_[-+*/%]_|-_)$/;
const LOOKUP = /^(?:@in|_\[\??_\]|_\??\._|has)$/;
const LOOP = /^(?:exists|all|exists_one|filter|map)$/;
const PRINTING = /^(?:string|format)$/;
const MESSAGE = /\.(?:Record|Timestamp|Duration)$/;

/** The names of the rows, and their allowances. */
export const DIFFERENCES: Readonly<Record<string, readonly Allowance[]>> = {
  'Numbers are exact': [
    {
      example: 'big < 9223372036854775808.0',
      covers: ({ name, operands }) =>
        COMPARISON.test(name) &&
        operands.some(hasInexactInteger) &&
        operands.some(({ text }) => text.includes('double(')),
    },
    {
      example: '"%.0f".format([big]) == string(big)',
      covers: ({ name, operands: [template, values] }) =>
        name === 'format' && /%[.\d]*[fe]/.test(template!.text) && hasInexactInteger(values!),
    },
    {
      example: 'string(duration("9000h1ns")) == "32400000.000000001s"',
      // cel-go prints the seconds as a double, and negates a duration to subtract it.
      covers: ({ name, operands }) =>
        (PRINTING.test(name) && operands.some(({ text }) => /duration\("-?\d{16,}(?<!000000)ns/.test(text))) ||
        (name === '_-_' && operands[1]!.text === 'duration("-9223372036854775808ns")') ||
        (name === '_-_' && Math.abs(Math.abs(secondsOf(operands[0]!) - secondsOf(operands[1]!)) - 2 ** 63 / 1e9) < 2),
    },
  ],
  'A 32-bit float is the decimal that was written': [
    {
      example: 'ratio == 19.99',
      covers: ({ operands, result }) => [...operands, result].some(({ text }) => text.includes('19.989999771118164')),
    },
  ],
  '`/` keeps the fraction': [
    {
      example: '5 / 2 == 2.5',
      covers: ({ name, operands, result }) =>
        name === '_/_' && isInteger(result) && integerOf(operands[0]!) % integerOf(operands[1]!) !== 0n,
    },
  ],
  'Types of numbers mix, and an integer field is neither signed nor unsigned': [
    {
      example: '1 + 0.5 == 1.5',
      covers: (step) =>
        /^_[-+*/]_$/.test(step.name) && lacksOverload(step) && /^(?:double u?int|u?int double)$/.test(typesOf(step)),
    },
    {
      example: 'size + 1 == 2',
      covers: (step) =>
        lacksOverload(step) &&
        /\buint\b/.test(typesOf(step)) &&
        /^(?:-_ uint|timestamp uint|(?:_[-+*/%]_|math\.\w+) u?int u?int|(?:charAt|substring|\w+Of|split|replace) string.*)$/.test(
          `${step.name} ${typesOf(step)}`,
        ),
    },
    {
      example: 'big + 1 > big',
      covers: (step) => ARITHMETIC.test(step.name) && step.result.text.includes('overflow') && fitsEitherRange(step),
    },
    {
      example: 'type(size) == int',
      covers: ({ name, operands: [first] }) =>
        /^(?:type|math\.bit(?:Not|ShiftLeft))$/.test(name) && first!.type === 'uint' && integerOf(first!) < 2n ** 63n,
    },
  ],
  'An enum also has its name': [
    {
      example: 'state == "PAID"',
      covers: (step, { text, record }) =>
        record.format !== 'json' &&
        /\bstate\b/.test(text) &&
        step.operands.some((one) => /(?:^|[[ ])[012](?:$|[\],:])/.test(one.text)) &&
        (PRINTING.test(step.name) ||
          (COMPARISON.test(step.name) && /"(?:NEW|OPEN|PAID)"/.test(step.operands.map((one) => one.text).join())) ||
          (!ARITHMETIC.test(step.name) && /no such overload|^join: invalid/.test(step.result.text))),
    },
  ],
  'An integer or boolean key may be written in quotes': [
    {
      example: '"7" in stock',
      covers: ({ name, operands }) => {
        const [map, key] = name === '@in' ? operands.toReversed() : operands;
        const [, bare] = /^"(-?\d+|true|false)"$/.exec(key?.text ?? '') ?? [];
        return LOOKUP.test(name) && bare !== undefined && new RegExp(`[{ ]${bare}: `).test(map!.text);
      },
    },
  ],
  'A message is also a map, and a field of bytes is also a list': [
    {
      example: '"n" in o',
      covers: ({ name, operands, result }) =>
        (name === 'type' && operands[0]!.type.endsWith('.Record')) ||
        (result.type === 'error' &&
          (LOOP.test(name) || /^(?:@in|size|string)$/.test(name)) &&
          MESSAGE.test(operands.at(-1)!.type)) ||
        (name === 'format' && result.text.includes('.Record')),
    },
    {
      example: '97 in raw',
      covers: ({ name, operands }, { text }) =>
        /\braw\b/.test(text) &&
        (LOOP.test(name) || LOOKUP.test(name)) &&
        operands.at(name === '@in' ? 1 : 0)!.type === 'bytes',
    },
  ],
  '`has` and `?` find nothing if a step fits no list or message': [
    {
      example: '!has(ns.n)',
      covers: ({ name, operands: [of, key], result }) =>
        LOOKUP.test(name) &&
        // `_._` and `_[_]` are optional steps too if they follow one.
        (name === 'has' || name.includes('?') || of!.type === 'optional_type') &&
        (/^unsupported index (?:type 'string'|value)|^invalid qualifier type: types.(?:Time|Dur|Bytes)/.test(
          result.text,
        ) ||
          (/^(?:error|list|map|null_type)$/.test(key!.type) && !/^(?:list|map|error|optional_type)$/.test(of!.type))),
    },
    {
      example: '!o.?added.hasValue()',
      covers: ({ name, operands: [of], result }) =>
        /^(?:has|_\?\._|_\[\?_\])$/.test(name) &&
        /Record$|^optional/.test(of!.type) &&
        /^no such (?:field|overload)/.test(result.text),
    },
  ],
  'Two negations cancel each other': [
    {
      example: '!(!dyn(1)) == dyn(1)',
      covers: (step, { text }) => /^[!-]_$/.test(step.name) && lacksOverload(step) && /([!-])\(+\1/.test(text),
    },
  ],
  'Bytes have an index, and a string or a list of bytes can stand for bytes': [
    { example: 'b"a"[0] == 97', covers: (step) => step.name === '_[_]' && /^bytes u?int$/.test(typesOf(step)) },
    {
      example: 'b"a" == "a"',
      covers: (step, { text }) =>
        (/^(?:_\?_:_|orValue)$/.test(step.name) && step.result.type === 'list' && /\bb"|bytes\(|decode\(/.test(text)) ||
        /^(?:bytes list|@in bytes map|base64\.encode (?:string|list))$/.test(`${step.name} ${typesOf(step)}`) ||
        ((COMPARISON.test(step.name) || step.name === '_+_') &&
          /^(?:bytes (?:string|list)|(?:string|list) bytes)$/.test(typesOf(step))) ||
        (step.name === '@in' && step.operands[0]!.type === 'string' && /[[ ]b"/.test(step.operands[1]!.text)),
    },
  ],
  'An address, a range or a type is a string': [
    {
      example: 'ip("::1") == "::1"',
      covers: (step) =>
        (COMPARISON.test(step.name) && /net\.\w+ string|string net\./.test(typesOf(step))) ||
        (/^is(?:Unspecified|Loopback|\w+cast)$/.test(step.name) && typesOf(step) === 'string'),
    },
    {
      example: 'type(1) == "int"',
      covers: (step) => COMPARISON.test(step.name) && /^(?:type string|string type)$/.test(typesOf(step)),
    },
  ],
  '`string` prints a time in UTC, and a double as JavaScript does': [
    {
      example: 'string(timestamp("2026-01-31T09:00:00+01:00")).endsWith("Z")',
      covers: (step) =>
        step.name === 'string' && typesOf(step).endsWith('Timestamp') && /[+-]\d\d:\d\d"$/.test(step.result.text),
    },
    {
      example: 'string(1e6) == "1000000"',
      covers: (step) => step.name === 'string' && typesOf(step) === 'double' && /e|Inf|^"-0"$/.test(step.result.text),
    },
  ],
  'Winnow has more functions': [
    { example: 'hex(raw) == "61"', covers: ({ name }) => OWN_FUNCTIONS.includes(name) },
    {
      example: 'timestamp(1000, "ms") == timestamp(1)',
      covers: ({ name, operands }) => name === 'timestamp' && operands.length === 2,
    },
    {
      example: 'string(ns) == "[1]"',
      covers: (step) => step.name === 'string' && /^(?:list|map)$/.test(typesOf(step)),
    },
  ],
  'Times, zones, numbers and patterns have a few other spellings': [
    {
      example: 'timestamp("2026-01-31 08:00:00+0000") == at',
      covers: (step) => textTakenBy(step, /^timestamp$/, /^\d{4}-\d\d-\d\d(?:[t ]|.*(?:z|[+-]\d{4}|\.\d{10,}Z)$)/),
    },
    {
      example: 'at.getHours("europe/berlin") == 9',
      covers: (step) => textTakenBy(step, /^get/, /^(?:[a-z/]+|Local|\+\d\d:\d\d:\d\d|\+\d:\d)$/),
    },
    {
      example: 'uint("+5") == 5',
      covers: (step) =>
        textTakenBy(step, /^uint$/, /^(?:\+\d+|-0+)$/) || textTakenBy(step, /^double$/, /^0x\w+p|\d_\d/),
    },
    {
      example: String.raw`"a".matches(r"\p{Alphabetic}")`,
      covers: (step) => step.result.type === 'error' && textTakenBy(step, /^matches$/, /\\p\{Alphabetic\}/),
    },
  ],
  '`+` joins lists or bytes only if the expression shows their type': [
    {
      example: 'size(ns + ns) == 2',
      isUnknown: true,
      covers: (step, { text }) =>
        step.name === '_+_' &&
        /^(?:list list|bytes bytes)$/.test(typesOf(step)) &&
        /\b(?:raw|[ns]s|items)\)* \+|\+ \(*(?:raw|[ns]s|items)\b/.test(text),
    },
  ],
  "What CEL's specification calls an error is unknown": [
    {
      example: 'size({big: 1, big: 2}) == 1',
      isUnknown: true,
      covers: ({ name, operands }) => {
        const keys = operands.filter((_, at) => at % 2 === 0);
        const isRepeated = new Set(keys.map(({ text }) => text.replace(/u$/, ''))).size < keys.length;
        return name === '{_}' && (isRepeated || keys.some(({ type }) => !/^(?:string|u?int|bool|error)$/.test(type)));
      },
    },
    {
      example: 'dyn("").all(c, false)',
      isUnknown: true,
      covers: ({ name, operands }) => LOOP.test(name) && operands[0]!.text === '""',
    },
    {
      example: '-took < took',
      isUnknown: true,
      covers: (step) => step.name === '-_' && /^(?:bool|.*Duration)$/.test(typesOf(step)),
    },
  ],
  '`lastIndexOf` finds a match from the end of the string, and a start past the end is a mismatch': [
    {
      example: '"ab".lastIndexOf("a", 2) == 0',
      covers: (step) =>
        step.name === 'lastIndexOf' &&
        typesOf(step) === 'string string int' &&
        integerOf(step.operands[2]!) >= Array.from(JSON.parse(step.operands[0]!.text) as string).length,
    },
  ],
};

/** Returns the allowances that accept another result than cel-go's `answer`. */
export function findAllowances(question: Question, { steps }: Answer): Allowance[] {
  const allowances = Object.values(DIFFERENCES).flat();
  return allowances.filter(({ covers }) => steps.some((step) => covers(step, question)));
}

function typesOf({ operands }: Step): string {
  return operands.map(({ type }) => type).join(' ');
}

function lacksOverload({ result }: Step): boolean {
  return result.type === 'error' && result.text.startsWith('no such overload');
}

/** True if the step's name matches `name`, and its last operand is a string that matches `text`. */
function textTakenBy(step: Step, name: RegExp, text: RegExp): boolean {
  const last = step.operands.at(-1);
  return name.test(step.name) && last?.type === 'string' && text.test(JSON.parse(last.text) as string);
}

function isInteger({ type }: PeerValue): boolean {
  return type === 'int' || type === 'uint';
}

function integerOf({ text }: PeerValue): bigint {
  return BigInt(text.replace('u', ''));
}

/** NaN unless the value is a time. */
function secondsOf({ text }: PeerValue): number {
  return Date.parse(/^timestamp\("(.*)"\)$/.exec(text)?.[1] ?? '') / 1000;
}

/** True if the value is or holds an integer that no double equals. */
function hasInexactInteger({ text }: PeerValue): boolean {
  const integers = text.match(/(?<=^|[[{ ])-?\d{16,}/g) ?? [];
  return integers.some((digits) => BigInt(Number(digits)) !== BigInt(digits));
}

/** True if the exact result of arithmetic on integers is an `int` or a `uint`. */
function fitsEitherRange({ name, operands }: Step): boolean {
  if (!operands.every(isInteger)) return false;
  const [a = 0n, b = 1n] = operands.map(integerOf);
  const exact = { '_+_': a + b, '_-_': a - b, '_*_': a * b, '-_': -a, '_%_': 0n }[name];
  return exact !== undefined && exact >= -(2n ** 63n) && exact < 2n ** 64n;
}
