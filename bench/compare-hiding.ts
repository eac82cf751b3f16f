/**
 * `node dist/bench/compare-hiding.js OTHER` times the rewriting of payloads in this build and in the built checkout OTHER.
 *
 * Both builds run in one process and take turns in every round. Nothing else of a scan is timed, so a view sees less of
 * a difference. A ratio above 1 means that this build takes more CPU time. The last rows time only this build: names
 * with dots against names with underscores, and `**` against a path for each place.
 */
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import type { FieldLists } from '../src/core/options/filter-options.js';
import type { JsonTools } from '../src/engine/rewrite/json/edit.js';
import type { RewriteTools } from '../src/engine/rewrite/value-rewriter.js';
import { orbitInCodec } from '../test/support/datasets/orbit-codecs.js';
import { ORBIT_AVRO, ORBIT_MESSAGE, ORBIT_PROTO } from '../test/support/datasets/orbit-schemas.js';
import { type CaseResult, Checksum, measure, type Side, type Sides, toMarkdown } from './support/harness.js';
import { type Payloads, payloadsOf } from './engine/micro/payloads.js';
import { stretchesOf } from './engine/stretches.js';

const RECORDS = 30_000;
const CODECS = ['json', 'avro', 'protobuf'] as const;
const LISTS: Readonly<Record<string, FieldLists>> = {
  keep: { keep: ['table', 'op', 'after.id', 'after.mode', 'after.battery.charge'] },
  hide: { hide: ['before.mode', 'after.mode', 'source.region'] },
  hash: { hash: ['after.mode', 'source.unit'] },
};

const LABEL_LISTS: readonly FieldLists[] = [{ hide: ['*.password', '*.*.password'] }, { hide: ['k8s.pod.label3'] }];
const AT_ANY_DEPTH: FieldLists = { hide: ['**.password'] };

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: 'string', default: '21' } },
});
if (positionals.length !== 1) throw new Error('give the folder of another built checkout');
const own = await buildIn(resolve(import.meta.dirname, '..'));
const other = await buildIn(resolve(positionals[0]!, 'dist'));

const results: CaseResult[] = [];
for (const codec of CODECS) {
  const payloads = payloadsOf(orbitInCodec(codec), RECORDS);
  for (const [name, lists] of Object.entries(LISTS)) await compareBuilds(`${codec}, ${name}`, codec, lists, payloads);
}
const [dotted, underscored] = [labelled('.'), labelled('_')];
for (const lists of LABEL_LISTS) await compareBuilds(`dotted names, ${lists.hide}`, 'json', lists, dotted);
for (const lists of [LABEL_LISTS[0]!, AT_ANY_DEPTH]) {
  await compare(`dots against underscores, ${lists.hide}`, dotted, () => [
    sideOf(own, 'dots', 'json', lists, dotted),
    sideOf(own, 'underscores', 'json', lists, underscored),
  ]);
}
for (const codec of CODECS) {
  const payloads = payloadsOf(orbitInCodec(codec), RECORDS);
  await compare(`${codec}, **.mode against its places`, payloads, () => [
    sideOf(own, '**', codec, { hide: ['**.mode'] }, payloads),
    sideOf(own, 'places', codec, { hide: ['before.mode', 'after.mode'] }, payloads),
  ]);
}
console.log(toMarkdown(results));

function compareBuilds(name: string, codec: Codec, lists: FieldLists, payloads: Payloads): Promise<void> {
  return compare(name, payloads, () => [
    sideOf(own, 'this', codec, lists, payloads),
    sideOf(other, 'other', codec, lists, payloads),
  ]);
}

async function compare(name: string, { bytes, count }: Payloads, sides: () => Sides): Promise<void> {
  const size = () => ({ records: count, bytes: bytes.length });
  const one = { name, engine: 'kernel', ratio: 'cost', isOneThread: true, size, sides } as const;
  results.push(await measure(one, Number(options.rounds), 5));
}

/** Log records with 30 names such as `k8s.pod.label3`. */
function labelled(separator: string): Payloads {
  const names = Array.from({ length: 30 }, (_, at) => ['k8s', 'pod', `label${at}`].join(separator));
  const recordAt = (at: number): object => ({
    ...Object.fromEntries(names.map((name) => [name, `v${at}`])),
    user: { password: 'made-up' },
  });
  return stretchesOf(Array.from({ length: RECORDS / 10 }, (_, at) => Buffer.from(JSON.stringify(recordAt(at)))));
}

type Codec = (typeof CODECS)[number];

type Build = typeof import('../src/engine/codec/avro/schema.js') &
  typeof import('../src/engine/codec/protobuf/proto-text.js') &
  typeof import('../src/engine/rewrite/avro/rewriter.js') &
  typeof import('../src/engine/rewrite/hash.js') &
  typeof import('../src/engine/rewrite/json/edit.js') &
  typeof import('../src/engine/rewrite/json/rewriter.js') &
  typeof import('../src/engine/rewrite/protobuf/rewriter.js') &
  typeof import('../src/engine/rewrite/splice.js') &
  typeof import('../src/engine/scan/plan/field-lists.js') &
  typeof import('./engine/programs.js') &
  typeof import('./engine/stretches.js');

async function buildIn(dist: string): Promise<Build> {
  const files = [
    'src/engine/codec/avro/schema.js',
    'src/engine/codec/protobuf/proto-text.js',
    'src/engine/rewrite/avro/rewriter.js',
    'src/engine/rewrite/hash.js',
    'src/engine/rewrite/json/edit.js',
    'src/engine/rewrite/json/rewriter.js',
    'src/engine/rewrite/protobuf/rewriter.js',
    'src/engine/rewrite/splice.js',
    'src/engine/scan/plan/field-lists.js',
    'bench/engine/programs.js',
    'bench/engine/stretches.js',
  ];
  const modules = await Promise.all(files.map((file) => import(pathToFileURL(resolve(dist, file)).href)));
  return Object.assign({}, ...modules);
}

function sideOf(build: Build, name: string, codec: Codec, lists: FieldLists, payloads: Payloads): Side {
  const out = new build.Splice();
  const tools: RewriteTools & JsonTools = {
    out,
    hasher: new build.Hasher(Buffer.alloc(32)),
    kernel: build.theKernel(),
    maxDepth: 64,
    enterText: (rule, bytes, start, end) => new build.JsonEdit(tools, bytes, start, end).wholeText(rule, 0),
  };
  const rule = build.rulesOf(build.pathsOf(lists)).payload;
  const rewriter = {
    json: () => build.jsonRewriter(undefined, rule, tools),
    avro: () => build.avroRewriter(build.compileAvro(ORBIT_AVRO), rule, tools),
    protobuf: () => build.protobufRewriter(build.compileProtoText(ORBIT_PROTO, ORBIT_MESSAGE), rule, tools),
  }[codec]();
  const bring = build.bringerOf('kernel', payloads);
  return {
    name,
    run() {
      const checksum = new Checksum();
      bring((_, bytes, start, end) => {
        out.begin(2 ** 20);
        rewriter.rewrite(bytes, start, end);
        checksum.add(out.length);
      });
      return checksum.value;
    },
  };
}
