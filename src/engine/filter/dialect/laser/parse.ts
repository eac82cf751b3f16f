/**
 * Parses the text of a `laser` document into the dialect's tree (docs/contract/laser-filter.md §1).
 *
 * This file checks each part on its own. It refuses unknown nodes, operators, kinds, policies and codecs, missing or
 * repeated members, wrong types, integers out of range and invalid paths. `validate.ts` checks the rules between parts
 * and the limits on the whole filter.
 *
 * Integers are parsed straight to `bigint`, never through a double. The JSON reader's depth limit bounds the recursion,
 * so a deep document gets a proper refusal instead of a stack overflow.
 */
import { COMMON_CODECS, needsSchema } from '../../../../core/codecs.js';
import {
  FILTER_HEADER_KEY_BYTES_MAX,
  LITERAL_BYTES_MAX,
  SOURCE_NAME_BYTES_MAX,
} from '../../../../core/limits/limits.js';
import { isSchemaStream } from '../../../../core/schema-stream.js';
import { parsePath } from '../../paths.js';
import type { Coercion, CompareOp, FaultPolicy, RecordPolicy, TextKind, TimestampFormat } from '../../ir.js';
import { nameOfKind, shown, textAt, type FilterReader, type Members, type JsonLocation } from '../filter-reader.js';
import { LASER_EVALUATOR_VERSION, LASER_VERSION } from './tree.js';
import type {
  Comparison,
  LaserFilter,
  ParsedLaserNode,
  LaserLiteral,
  PathRef,
  ScalarLiteral,
  TextMatch,
} from './tree.js';

const FAULT_POLICIES = ['stop', 'pass', 'drop'] as const satisfies readonly FaultPolicy[];
const RECORD_POLICIES = ['reject', 'pass'] as const satisfies readonly RecordPolicy[];
const OPS = ['eq', 'ne', 'lt', 'lte', 'gt', 'gte', 'in', 'contains', 'prefix'] as const satisfies readonly CompareOp[];
const TEXT_KINDS = ['equals', 'prefix', 'suffix', 'contains', 'glob', 'regex'] as const satisfies readonly TextKind[];
const FORMATS = [
  'rfc3339',
  'epoch_seconds',
  'epoch_millis',
  'epoch_micros',
] as const satisfies readonly TimestampFormat[];
const SCALAR_KINDS = ['null', 'boolean', 'int', 'long', 'double', 'string'] as const;
const NODES = ['all', 'any', 'not', 'pred', 'pred_as', 'present', 'absent', 'header', 'text', 'header_text'] as const;

const DOCUMENT_MEMBERS = [
  'v',
  'evaluator_version',
  'expr',
  'codec',
  'fault_policy',
  'foreign_policy',
  'mismatch_policy',
  'schema_refs',
  'schema_stream',
];
const U32_MAX = 2n ** 32n - 1n;
const INTEGER_RANGES = {
  int: { least: -(2n ** 31n), most: 2n ** 31n - 1n },
  long: { least: -(2n ** 63n), most: 2n ** 63n - 1n },
} as const;

/** Parses the document. Versions are checked first, so a newer document gets `version_skew`, not a syntax error. */
export function parseLaser(reader: FilterReader): LaserFilter {
  const spot = { json: reader.document.root, pointer: '' };
  const members = reader.members(spot, 'the filter', DOCUMENT_MEMBERS);
  if (members.optional('expr') === undefined)
    members.required('v', ' It was read as `laser`. If it is in `net` or `iii`, give that as its dialect.');
  readVersion(reader, members, 'v', LASER_VERSION);
  readVersion(reader, members, 'evaluator_version', LASER_EVALUATOR_VERSION);
  const expr = readNode(reader, members.required('expr'));
  const refs = members.optional('schema_refs');
  const codec = members.word('codec', [...COMMON_CODECS, 'headers_only']);
  const schemaStream = needsSchema(codec) ? readSchemaStream(reader, members.optional('schema_stream')) : undefined;
  return {
    expr,
    codec,
    codecSpot: members.required('codec'),
    faultPolicy: members.wordOr('fault_policy', FAULT_POLICIES, 'stop'),
    foreignPolicy: members.wordOr('foreign_policy', RECORD_POLICIES, 'reject'),
    mismatchPolicy: members.wordOr('mismatch_policy', RECORD_POLICIES, 'reject'),
    schemaRefs: refs === undefined ? [] : readSchemaRefs(reader, refs),
    schemaRefsSpot: refs ?? { json: spot.json, pointer: '/schema_refs' },
    ...(schemaStream !== undefined && { schemaStream }),
  };
}

function readVersion(reader: FilterReader, members: Members, name: string, supported: number): void {
  const spot = members.required(name);
  const { json } = spot;
  if (json.kind !== 'number' || !json.isInteger) {
    reader.refuse(spot, `Expected \`${name}\` to be an integer. Write \`"${name}": ${supported}\`.`);
  }
  if (reader.document.integerOf(json) !== BigInt(supported)) {
    const given = shown(reader.document.sourceOf(json));
    reader.refuse(
      spot,
      `\`${name}\` is ${given}, but only version ${supported} is supported.`,
      { limit: supported, given },
      'version_skew',
    );
  }
}

/** null and "" count as absent, because serializers write them for an unset value. */
function readSchemaStream(reader: FilterReader, spot: JsonLocation | undefined): string | undefined {
  if (spot === undefined || spot.json.kind === 'null') return undefined;
  const name = spot.json.kind === 'string' ? spot.json.value : undefined;
  if (name === '') return undefined;
  if (isSchemaStream(name)) return name;
  const rule = `\`schema_stream\` must be a stream's name of 1 to ${SOURCE_NAME_BYTES_MAX} bytes, without a /.`;
  reader.ignore(spot, rule, `${rule} It is ignored.`);
  return undefined;
}

function readSchemaRefs(reader: FilterReader, spot: JsonLocation): number[] {
  const refs: number[] = [];
  for (const item of readList(reader, spot, '`schema_refs`')) {
    const { json } = item;
    const id = json.kind === 'number' ? reader.document.integerOf(json) : undefined;
    if (id === undefined || id < 0n || id > U32_MAX) {
      reader.refuse(item, `A schema id must be an integer from 0 to ${U32_MAX}.`, {
        limit: Number(U32_MAX),
        given: shown(reader.document.sourceOf(json)),
      });
    }
    const previous = refs.at(-1);
    if (previous !== undefined && Number(id) <= previous) {
      reader.refuse(item, `\`schema_refs\` must be in ascending order without repeats, but ${id} follows ${previous}.`);
    }
    refs.push(Number(id));
  }
  return refs;
}

function readNode(reader: FilterReader, spot: JsonLocation): ParsedLaserNode {
  const { json } = spot;
  if (json.kind !== 'object') return reader.refuse(spot, `Expected a node to be an object, not ${nameOfKind(json)}.`);
  const [member] = json.members;
  if (member === undefined || json.members.length > 1) {
    const given = json.members.length;
    return reader.refuse(
      spot,
      `A node must have exactly one key; this one has ${given}. Combine conditions with \`all\` or \`any\`.`,
      { limit: 1, given },
    );
  }
  const kind = NODES.find((name) => name === member.key.value);
  if (kind === undefined) {
    const unknown = `Unknown node \`${shown(member.key.value)}\`; it must be one of ${NODES.join(', ')}.`;
    return reader.refuse({ json: member.key, pointer: spot.pointer }, unknown);
  }
  const body = { json: member.value, pointer: `${spot.pointer}/${kind}` };
  switch (kind) {
    case 'all':
    case 'any': {
      const children = readList(reader, body, `the children of \`${kind}\``);
      if (children.length === 0) reader.refuse(body, `\`${kind}\` needs at least one child.`, { limit: 1, given: 0 });
      return { node: kind, spot, children: children.map((child) => readNode(reader, child)) };
    }
    case 'not':
      return { node: kind, spot, child: readNode(reader, body) };
    case 'pred':
      return { node: kind, spot, ...readPredicate(reader, body) };
    case 'pred_as': {
      const members = reader.members(body, '`pred_as`', ['pred', 'coerce']);
      const predicate = readPredicate(reader, members.required('pred'));
      return { node: kind, spot, ...predicate, coercion: readCoercion(reader, members.required('coerce')) };
    }
    case 'present':
    case 'absent':
      return { node: kind, spot, field: readPath(reader, body, `the path of \`${kind}\``) };
    case 'header': {
      const members = reader.members(body, '`header`', ['key', 'op', 'value']);
      const key = readHeaderKey(reader, members.required('key'));
      return { node: kind, spot, key, comparison: readComparison(reader, members) };
    }
    case 'text': {
      const members = reader.members(body, '`text`', ['field', 'kind', 'pattern', 'case_insensitive']);
      const field = readPath(reader, members.required('field'), '`field`');
      return { node: kind, spot, field, match: readTextMatch(reader, members) };
    }
    case 'header_text': {
      const members = reader.members(body, '`header_text`', ['field', 'kind', 'pattern', 'case_insensitive']);
      const key = readHeaderKey(reader, members.required('field'));
      return { node: kind, spot, key, match: readTextMatch(reader, members) };
    }
  }
}

function readPredicate(reader: FilterReader, spot: JsonLocation): { field: PathRef; comparison: Comparison } {
  const members = reader.members(spot, '`pred`', ['field', 'op', 'value']);
  const field = readPath(reader, members.required('field'), '`field`');
  return { field, comparison: readComparison(reader, members) };
}

function readComparison(reader: FilterReader, members: Members): Comparison {
  return {
    op: members.word('op', OPS),
    opSpot: members.required('op'),
    value: readLiteral(reader, members.required('value')),
  };
}

function readTextMatch(reader: FilterReader, members: Members): TextMatch {
  const kind = members.word('kind', TEXT_KINDS);
  const pattern = members.text('pattern');
  const flag = members.optional('case_insensitive');
  if (flag !== undefined && flag.json.kind !== 'boolean') {
    reader.refuse(flag, `Expected \`case_insensitive\` to be a boolean, not ${nameOfKind(flag.json)}.`);
  }
  return {
    kind,
    pattern: pattern.value,
    patternSpot: pattern.spot,
    caseInsensitive: flag?.json.kind === 'boolean' && flag.json.value,
  };
}

function readCoercion(reader: FilterReader, spot: JsonLocation): Coercion {
  const members = reader.members(spot, '`coerce`', kindIn(spot) === 'timestamp' ? ['kind', 'format'] : ['kind']);
  const kind = members.word('kind', ['number', 'timestamp']);
  return kind === 'number' ? { kind } : { kind, format: members.word('format', FORMATS) };
}

function readLiteral(reader: FilterReader, spot: JsonLocation): LaserLiteral {
  if (kindIn(spot) !== 'list') return readScalar(reader, spot);
  const value = reader.members(spot, 'a literal', ['kind', 'value']).required('value');
  const items = readList(reader, value, 'the value of a `list` literal');
  return { kind: 'list', spot, items: items.map((item) => readScalar(reader, item)) };
}

function readScalar(reader: FilterReader, spot: JsonLocation): ScalarLiteral {
  const members = reader.members(spot, 'a literal', kindIn(spot) === 'null' ? ['kind'] : ['kind', 'value']);
  const kind = members.word('kind', SCALAR_KINDS);
  if (kind === 'null') {
    const value = members.optional('value');
    if (value !== undefined && value.json.kind !== 'null')
      reader.refuse(value, 'A null literal has no value. Write `{"kind": "null"}`.');
    return { kind, spot };
  }
  const value = members.required('value');
  const { json } = value;
  switch (kind) {
    case 'boolean':
      if (json.kind !== 'boolean') return refuseType(reader, value, kind);
      return { kind, spot, value: json.value };
    case 'int':
    case 'long': {
      if (json.kind !== 'number' || !json.isInteger) return refuseType(reader, value, kind);
      const { least, most } = INTEGER_RANGES[kind];
      const integer = reader.document.integerOf(json);
      if (integer === undefined || integer < least || integer > most) {
        const given = shown(reader.document.sourceOf(json));
        const limit = given.startsWith('-') ? least : most;
        return reader.refuse(value, `The literal ${given} is out of range for \`${kind}\` (${least} to ${most}).`, {
          limit: String(limit),
          given,
        });
      }
      return { kind, spot, value: integer };
    }
    case 'double': {
      if (json.kind !== 'number') return refuseType(reader, value, kind);
      const double = reader.document.doubleOf(json);
      if (!Number.isFinite(double)) {
        return reader.refuse(value, `A double literal must be finite, within ±${Number.MAX_VALUE}.`, {
          limit: String(Number.MAX_VALUE),
          given: shown(reader.document.sourceOf(json)),
        });
      }
      return { kind, spot, value: double };
    }
    case 'string': {
      const text = textAt(reader, value, 'the value of a `string` literal');
      refuseLonger(reader, value, 'A string literal', text, LITERAL_BYTES_MAX);
      return { kind, spot, value: text };
    }
  }
}

/** Peeks at an object's `kind`, which decides which other members it may have. */
function kindIn(spot: JsonLocation): string | undefined {
  if (spot.json.kind !== 'object') return undefined;
  const kind = spot.json.members.find(({ key }) => key.value === 'kind')?.value;
  return kind?.kind === 'string' ? kind.value : undefined;
}

function refuseType(reader: FilterReader, spot: JsonLocation, kind: 'boolean' | 'int' | 'long' | 'double'): never {
  const wanted = { boolean: 'a boolean', int: 'an integer', long: 'an integer', double: 'a number' }[kind];
  const { json } = spot;
  const given = json.kind === 'number' ? shown(reader.document.sourceOf(json)) : nameOfKind(json);
  return reader.refuse(spot, `Expected the value of this \`${kind}\` literal to be ${wanted}, not ${given}.`);
}

function readPath(reader: FilterReader, spot: JsonLocation, what: string): PathRef {
  const text = textAt(reader, spot, what);
  return { text, path: parsePath(text, (index, detail, more) => reader.refuseInside(spot, index, detail, more)) };
}

function readHeaderKey(reader: FilterReader, spot: JsonLocation): string {
  const key = textAt(reader, spot, 'a header key');
  if (key === '') reader.refuse(spot, 'A header key must not be empty.', { limit: 1, given: 0 });
  refuseLonger(reader, spot, 'A header key', key, FILTER_HEADER_KEY_BYTES_MAX);
  return key;
}

function refuseLonger(reader: FilterReader, spot: JsonLocation, what: string, text: string, limit: number): void {
  const given = Buffer.byteLength(text);
  if (given > limit)
    reader.refuse(spot, `${what} may have at most ${limit} bytes; this one has ${given}.`, { limit, given });
}

function readList(reader: FilterReader, spot: JsonLocation, what: string): JsonLocation[] {
  const { json } = spot;
  if (json.kind !== 'array') return reader.refuse(spot, `Expected ${what} to be a list, not ${nameOfKind(json)}.`);
  return json.items.map((item, index) => ({ json: item, pointer: `${spot.pointer}/${index}` }));
}
