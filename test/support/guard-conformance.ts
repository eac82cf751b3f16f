/** Runs the conformance cases of all languages in a plain Node process, through `winnow/guard` alone. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { serialize } from 'node:v8';
import { expect } from 'vitest';
import type { CodecName } from '../../src/core/codecs.js';
import type { GuardedSchema, LocalDefinition, SampleRecord, ServiceSetup } from '../../src/guard/guard.js';
import { type RecordFile, recordCases, type TruthTree } from './filter/cases.js';
import { bytesOf, guidOf, SHOP, type TopicRecord } from './filter/mixed-topic.js';
import { corpus } from './jsonl.js';

const PROGRAM = `
  import { buffer } from 'node:stream/consumers';
  import { deserialize } from 'node:v8';
  import { compileFilter } from 'winnow/guard';
  const answers = [];
  for (const { definition, service, record } of deserialize(await buffer(process.stdin))) {
    const answer = await compileFilter(definition, service).then(
      ({ digest, canonical, evaluate }) => ({ valid: true, digest, canonical, fault: null, ...(record && evaluate(record)) }),
      (thrown) => (thrown.problem ? { valid: false, ...thrown.problem } : Promise.reject(thrown)),
    );
    answers.push(answer);
  }
  console.log(JSON.stringify(answers, (_, value) => (value?.label ? { truth: null, ...value } : value)));`;

interface Case {
  readonly id: string;
  readonly definition: LocalDefinition;
  readonly service?: ServiceSetup;
  readonly record?: SampleRecord;
  /** Members that are undefined may have any value. */
  readonly wanted: Record<string, string | boolean | TruthTree | null | undefined>;
}

/** The members of a line, of which each file has some. */
interface Line extends Required<Pick<LocalDefinition, 'filter' | 'schemas'> & Pick<ServiceSetup, 'limits'>> {
  readonly id: string;
  readonly filter_text?: string;
  readonly headers: NonNullable<SampleRecord['headers']>;
  readonly event_text?: string;
  readonly doc?: unknown;
  readonly match?: boolean;
  readonly valid?: boolean;
  readonly code?: string;
  readonly normal?: string;
  readonly expect: Case['wanted'];
}

interface CelLine {
  readonly id: string;
  readonly filter: string;
  readonly codec?: CodecName;
  readonly schemas?: 'registry';
  readonly record: TopicRecord;
  readonly expect: string;
}

/** `folder` is where `winnow/guard` is resolved. `choose` may take a sample. */
export async function expectConformance(
  folder: string,
  env: NodeJS.ProcessEnv,
  choose = (all: Case[]): Case[] => all,
): Promise<void> {
  const all = [
    ...(['laser-eval-json', 'laser-eval-headers', 'laser-eval-codecs', 'laser-explain'] as const).flatMap(laserCases),
    ...linesOf('laser-validate', 'laser-digest').map(documentCase),
    ...linesOf('net').map(netCase),
    ...linesOf('iii-validate', 'iii-match', 'iii-normalize').map(iiiCase),
    ...corpus<CelLine>('cel-text').map(celCase),
  ];
  expect(all).toHaveLength(1601);
  const cases = choose(all);
  const options = { cwd: folder, env, maxBuffer: Infinity };
  const running = promisify(execFile)(process.execPath, ['--input-type=module', '--eval', PROGRAM], options);
  running.child.stdin!.end(serialize(cases));
  const answers: object[] = JSON.parse((await running).stdout);
  for (const [at, { id, wanted }] of cases.entries())
    expect.soft(answers[at], id).toMatchObject(JSON.parse(JSON.stringify(wanted)));
}

function linesOf(...files: string[]): Line[] {
  return files.flatMap((file) => corpus<Line>(file));
}

function laserCases(file: RecordFile): Case[] {
  const lines = linesOf(file);
  return recordCases(file).map(({ id, filterText, payload, verdict, reason, root }, at) => {
    const { schemas, limits, headers } = lines[at]!;
    const wanted = { verdict, fault: reason, root };
    return {
      id,
      definition: { filter: filterText, schemas },
      service: { limits },
      record: { payload, headers },
      wanted,
    };
  });
}

/** A filter that lists schemas only compiles if they are there, so each listed id gets one that has its fields. */
function documentCase({
  id,
  filter,
  filter_text: text = JSON.stringify(filter),
  expect: { valid, digest, canonical },
}: Line): Case {
  const ids = new Set(/"schema_refs":\s*\[(.*?)\]/.exec(text)?.[1]!.match(/\d+/g));
  const source = text.includes('"protobuf"')
    ? ({ kind: 'protobuf', schema: 'syntax = "proto3"; message M { M a = 1; M gate = 2; M code = 3; }' } as const)
    : ({ kind: 'avro', schema: '{"type":"map","values":{"type":"map","values":"long"}}' } as const);
  const registry = [...ids].map((one) => ({ id: Number(one), source }));
  return { id, definition: { filter: text }, service: { registry }, wanted: { valid, digest, canonical } };
}

function netCase({ id, filter_text: text, event_text: payload, expect: stated }: Line): Case {
  const { valid, canonical_text: canonical, match, event_malformed: isMalformed } = stated;
  const wanted = { valid, canonical, action: isMalformed ? 'leave_out' : actionOf(match) };
  return { id, definition: { dialect: 'net', filter: text!, net_compat: true }, record: { payload }, wanted };
}

function iiiCase({ id, filter, doc, match, valid, code, normal }: Line): Case {
  const wanted = { valid, filter_code: code, canonical: normal, action: actionOf(match) };
  return {
    id,
    definition: { dialect: 'iii', filter: JSON.stringify(filter) },
    record: { payload: JSON.stringify(doc) },
    wanted,
  };
}

function actionOf(match: unknown): string | undefined {
  if (match === undefined) return undefined;
  return match ? 'deliver' : 'reject';
}

/** Schema 7 of the shop doesn't compile, which `compileFilter` refuses at once. */
const REGISTRY = [...SHOP]
  .filter(([id]) => id !== 7)
  .map(([id, source]): GuardedSchema => ({
    id,
    guid: guidOf(id),
    source: source?.kind === 'proto_text' ? { kind: 'protobuf', schema: source.text } : source,
  }));

function celCase({
  id,
  filter,
  codec = 'auto',
  schemas,
  record: { payload, key, headers = [] },
  expect: stated,
}: CelLine): Case {
  const [verdict, fault = null] = stated.split(' ');
  return {
    id,
    definition: { dialect: 'cel', filter, codec: codec as Exclude<CodecName, 'headers_only'> },
    service: { limits: { max_payload_bytes: 4096 }, ...(schemas && { registry: REGISTRY }) },
    record: {
      payload: payload === null ? null : bytesOf(payload),
      key: key === undefined ? null : bytesOf(key),
      headers: headers.map(([name, value]) => ({
        key: name,
        value: typeof value === 'number' ? { kind: 'uint', value } : { kind: 'raw', value: bytesOf(value) },
      })),
    },
    wanted: { verdict, fault },
  };
}
