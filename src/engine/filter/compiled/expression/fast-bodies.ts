/**
 * Allocation-free implementations of CEL functions. Each must return the same result, and charge the same work, as the
 * reference implementation in `../../functions/`. `test/engine/filter/functions/` compares the two.
 *
 * A function that isn't listed here works too, through `obvious-body.ts`.
 */
import { PRINT_WORK, SHORT_NUMBER_BYTES_MAX, WIDE_NUMBER_CHARGE } from '../../../../core/limits/expression-limits.js';
import type { Call } from '../../functions/call.js';
import { NEGATE, STRING_OF_ATOM } from '../../functions/conversions.js';
import { BYTE_AT } from '../../functions/encodings.js';
import { IpNetwork, type IpNotation } from '../../functions/ip-network.js';
import { containsCharge } from '../../functions/texts.js';
import { LOWER_ASCII } from '../../text/text-search.js';
import { printJson } from './json-text.js';
import { referenceBody } from './obvious-body.js';
import {
  booleanOf,
  BYTES,
  DOUBLE,
  DURATION,
  INTEGER,
  IS_MISMATCH,
  LIST,
  Operand,
  operandError,
  TEXT,
  TIME,
} from './operand.js';
import { STRING_BODIES } from './string-bodies.js';
import {
  bigEndian,
  printScalar,
  textInBytes,
  timeOfCount,
  toDouble,
  toDuration,
  toInt,
  toTime,
  toUint,
  toUtcTime,
} from './term-conversions.js';
import { negated } from './term-operations.js';
import type { Body, BodyMaker, TermRun } from './term-run.js';
import { countCodePoints, hasPrefix, hasSuffix, lengthThrough, type TextArena } from './term-texts.js';
import { TIME_PART_BODIES } from './time-part-bodies.js';
import { isBeyondRange } from './time-text.js';
import { asBytes, byName } from './typed-operands.js';

type Conversion = (value: Operand, out: Operand, arena: TextArena) => Operand;

/** For each second argument of `timestamp`. */
const TIME_FORMS: Readonly<Record<string, Conversion>> = {
  UTC: toUtcTime,
  s: (value, out) => timeOfCount(value, 1, out),
  ms: (value, out) => timeOfCount(value, 1000, out),
  us: (value, out) => timeOfCount(value, 1_000_000, out),
  ns: (value, out) => timeOfCount(value, 1_000_000_000, out),
};

const GREEK_MU = new Operand().setConstant('\u03bc');

export const FAST_BODIES: ReadonlyMap<string, BodyMaker> = new Map(
  Object.entries<BodyMaker>({
    ...STRING_BODIES,
    ...TIME_PART_BODIES,
    [NEGATE.name]: converter(negated),
    [STRING_OF_ATOM.name]: stringOfAtom,
    size: (_run, out) => (value) => sizeOf(value, out),
    int: (run, out, call) => converter(call.isVersion1 === true ? toIntOfVersion1 : toInt)(run, out, call),
    uint: converter(toUint),
    double(run, out, call) {
      const convert = converter(toDouble)(run, out, call);
      return (value) => {
        const double = convert(value);
        const isLong = value.kind === TEXT && value.end - value.start > SHORT_NUMBER_BYTES_MAX;
        if (isLong && double.kind === DOUBLE) run.spend(0, WIDE_NUMBER_CHARGE);
        return double;
      };
    },
    string(run, out, call) {
      const ofAtom = stringOfAtom(run, out, call);
      return (value) => (value.kind >= LIST && !value.typing?.meant ? printJson(run, value, out) : ofAtom(value));
    },
    timestamp(run, out, call) {
      const [form] = call.words;
      return converter(form === undefined ? toTime : TIME_FORMS[form]!, TIME)(run, out, call);
    },
    duration(run, out, call) {
      const convert = converter(toDuration, DURATION)(run, out, call);
      if (call.isVersion1 !== true) return convert;
      return (value) => (value.kind === TEXT && lengthThrough(value, GREEK_MU) >= 0 ? IS_MISMATCH : convert(value));
    },
    json: (run, out, call) => (given) => {
      const value = asBytes(given);
      const text = value.kind === BYTES ? textInBytes(value, out) : value;
      return text.kind === TEXT ? run.json(text, out, call.isLenientJson === true) : operandError(text);
    },
    hex: (run, out) => (bytes) => (bytes.kind === BYTES ? run.arena.hex(bytes, out) : operandError(bytes)),
    bytes: () => (bytes) => (bytes.kind === BYTES ? bytes : operandError(bytes)),
    bigEndian: (_run, out) => (bytes) => bigEndian(bytes, out),
    [BYTE_AT.name]: (_run, out) => (of, index) => {
      const at = of.start + index.number;
      const isInside = of.kind === BYTES && index.kind === INTEGER && at >= of.start && at < of.end;
      return isInside ? out.setSmallInteger(of.bytes[at]!) : operandError(of, index);
    },
    'math.bitAnd': bitOperation((a, b) => a & b),
    'math.bitOr': bitOperation((a, b) => a | b),
    'math.bitXor': bitOperation((a, b) => a ^ b),
    'math.bitShiftLeft': bitOperation((a, places) => (places <= 22 ? a * 2 ** places : undefined)),
    'math.bitShiftRight': bitOperation((a, places) => (places < 32 ? a >> places : 0)),
    contains: textTest(contains),
    startsWith: textTest(hasPrefix),
    endsWith: textTest(hasSuffix),
    lowerAscii: converter(
      (text, out, arena) => (text.kind === TEXT ? arena.fold(text, LOWER_ASCII, out) : operandError(text)),
      TEXT,
    ),
    containsIP: rangeTest('address'),
    containsCIDR: rangeTest('range'),
    isIP: notationTest('address'),
    isCIDR: notationTest('range'),
    ip(run, out, call) {
      const [network, ofOtherValues] = [new IpNetwork(), referenceBody(run, out, call)];
      return (value) => {
        // A valid IPv4 address has only one spelling, so it is canonical already.
        const isV4 = parseInto(network, 'address', value) && network.family === 4;
        const { bytes, start, end } = byName(value);
        return isV4 ? out.setBytes(TEXT, bytes, start, end) : ofOtherValues(value);
      };
    },
  }),
);

/**
 * Wraps a conversion. It gets a typed value's logical value (`meant`) if the value is a float, list or object, or if
 * the logical value has the `wanted` kind, as for `timestamp(x)` on an Avro timestamp. Otherwise it gets the raw value.
 */
function converter(convert: Conversion, wanted?: number): BodyMaker {
  return ({ arena }, out) =>
    (given) => {
      if (given.typing === null) return convert(given, out, arena);
      const { meant, plain } = given.typing;
      const isMeant = meant !== null && (given.kind >= LIST || given.kind === DOUBLE || meant.kind === wanted);
      const value = isMeant ? meant : plain;
      return isBeyondRange(value) ? IS_MISMATCH : convert(value, out, arena);
    };
}

function stringOfAtom(run: TermRun, out: Operand, call: Call): Body {
  const print: Conversion = (value, text, arena) => {
    if (value.kind === TIME) run.spend(0, PRINT_WORK);
    return printScalar(value, text, arena);
  };
  return converter(print, TEXT)(run, out, call);
}

/** `operate` gets integers from 0 to 2^31−1. If it returns undefined, or for other values, the reference body runs. */
function bitOperation(operate: (a: number, b: number) => number | undefined): BodyMaker {
  const isSmall = ({ kind, number }: Operand): boolean => kind === INTEGER && number >= 0 && number < 2 ** 31;
  return (run, out, call) => {
    const ofOtherValues = referenceBody(run, out, call);
    return (a, b) => {
      const result = isSmall(a) && isSmall(b) && !a.typing && !b.typing ? operate(a.number, b.number) : undefined;
      return result === undefined ? ofOtherValues(a, b) : out.setSmallInteger(result);
    };
  };
}

function toIntOfVersion1(value: Operand, out: Operand): Operand {
  return value.kind === DURATION ? IS_MISMATCH : toInt(value, out);
}

function contains(text: Operand, part: Operand, run: TermRun): boolean {
  const read = lengthThrough(text, part);
  run.spend(0, containsCharge(text.end - text.start, part.end - part.start, read));
  return read >= 0;
}

function textTest(test: (text: Operand, part: Operand, run: TermRun) => boolean): BodyMaker {
  return (run) => (first, second) => {
    const text = byName(first);
    const part = byName(second);
    return text.kind === TEXT && part.kind === TEXT ? booleanOf(test(text, part, run)) : operandError(text, part);
  };
}

function rangeTest(notation: IpNotation): BodyMaker {
  return () => {
    const [range, inner] = [new IpNetwork(), new IpNetwork()];
    return (first, second) =>
      parseInto(range, 'range', first) && parseInto(inner, notation, second)
        ? booleanOf(range.contains(inner))
        : operandError(first, second);
  };
}

function notationTest(notation: IpNotation): BodyMaker {
  return () => {
    const network = new IpNetwork();
    return (value) =>
      byName(value).kind === TEXT ? booleanOf(parseInto(network, notation, value)) : operandError(value);
  };
}

function parseInto(network: IpNetwork, notation: IpNotation, value: Operand): boolean {
  const { kind, bytes, start, end } = byName(value);
  return kind === TEXT && network.parse(notation, bytes, start, end);
}

function sizeOf(of: Operand, out: Operand): Operand {
  if (of.kind < TEXT) return operandError(of);
  out.kind = INTEGER;
  out.number = of.kind === TEXT ? countCodePoints(of) : of.kind === BYTES ? of.end - of.start : of.entries;
  return out;
}
