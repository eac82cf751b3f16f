/** The recipes for a terabyte in docs/guides/search-a-topic.md, with rclone, GNU parallel and Kubernetes's API server. */
import { execFileSync, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { parse } from 'yaml';
import { blocksUnder } from '../../docs/pages.js';
import { ARCHIVE_TOOLS } from '../../setup/conda.js';
import { freePorts } from '../../support/free-ports.js';
import { endingWithUs } from '../../support/installed.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { writeUnder } from '../../support/scan/column-store.js';
import { startApiServer } from '../deploy/api-server.js';
import { Recipe } from './recipe.js';

const TOOLS = join(ARCHIVE_TOOLS.folder, 'bin');
const MATCH = '{"id":"ORD-1042"}\n';
const DONE = 'All partitions were searched.\n';
const broker = sharedBroker();
let client: KafkaClient;

beforeAll(() => void (client = KafkaClient.start(broker.address)));
afterAll(() => client.stop());

function recipeFor(topic: string): Recipe {
  const replacements = { 'localhost:9092/orders': `${broker.address}/${topic}`, 'seq 0 47': 'seq 0 3' };
  const recipe = new Recipe(blocksUnder('docs/guides/search-a-topic.md', 'Search a terabyte'), replacements);
  recipe.writeProgram('parallel', `HOME=$PWD exec ${TOOLS}/parallel "$@"`);
  return recipe;
}

function produce(topic: string, partition: number, input: string): void {
  execFileSync('kcat', ['-P', '-b', broker.address, '-t', topic, '-p', String(partition)], { input });
}

it('finds an order in a bucket, and searches nothing if the copy fails', async () => {
  const recipe = recipeFor('none');
  const [port] = await freePorts(1);
  for (let file = 0; file < 100; file++) {
    const lines = `{"id":"ORD-${1000 + file}"}\n`;
    writeUnder(recipe.folder, `s3/events/topics/orders/partition=0/orders+0+${file}.json.gz`, gzipSync(lines));
  }
  const serve = ['serve', 's3', 's3', '--addr', `127.0.0.1:${port}`, '--auth-key', 'key,secret', '--config='];
  const server = spawn(...endingWithUs('KILL', `${TOOLS}/rclone`, serve), { cwd: recipe.folder, stdio: 'ignore' });
  onTestFinished(() => void server.kill());
  await vi.waitFor(() => fetch(`http://127.0.0.1:${port}`), 30_000);
  const runWith = (secret: string) => {
    const remote = `type=s3\nprovider=Rclone\nendpoint=http://127.0.0.1:${port}\naccess_key_id=key\n`;
    writeUnder(recipe.folder, 'rclone.conf', `[archive]\n${remote}secret_access_key=${secret}\n`);
    recipe.writeProgram('rclone', `exec ${TOOLS}/rclone --config rclone.conf --retries 1 "$@"`);
    return recipe.run(recipe.commands[0]!);
  };
  const refused = await runWith('wrong');
  expect(refused).toMatchObject({ out: '', error: expect.stringContaining('403') });
  expect(refused.error).not.toContain('winnow');
  expect(await runWith('secret')).toMatchObject({ code: 0, out: `orders/partition=0/orders+0+42.json.gz:${MATCH}` });
});

it('has parallel search each partition, and repeat only the one that failed', async () => {
  await client.createTopic('by-parallel', {}, 3);
  produce('by-parallel', 0, '{"id":"ORD-7"}\n');
  produce('by-parallel', 1, MATCH);
  const recipe = recipeFor('by-parallel');
  const first = await recipe.run(recipe.commands[1]!);
  expect(first).toMatchObject({ code: 1, out: expect.not.stringContaining(DONE) });
  await client.grow('by-parallel', 4);
  await vi.waitFor(() => produce('by-parallel', 3, MATCH), 30_000);
  expect(await recipe.run(recipe.commands[1]!)).toMatchObject({ code: 0, out: expect.stringContaining(DONE) });
  expect((await recipe.run('cat ORD-1042/*.out')).out).toBe(MATCH + MATCH);
  expect(readFileSync(join(recipe.folder, 'ORD-1042.jobs'), 'utf8').match(/winnow grep/g)).toHaveLength(5);
});

it('has a Job that Kubernetes accepts, whose command fails only if a partition was not searched', async () => {
  await client.createTopic('by-job', {}, 2);
  produce('by-job', 1, MATCH);
  const recipe = recipeFor('by-job');
  const job = parse(readFileSync(join(recipe.folder, 'search-job.yaml'), 'utf8'));
  const server = await startApiServer('127.0.0.1');
  const stored = await server.ask('/apis/batch/v1/namespaces/default/jobs?fieldValidation=Strict', job);
  expect(stored.spec).toMatchObject({ completionMode: 'Indexed', backoffLimitPerIndex: 3 });
  expect(stored.spec.template.metadata.labels['job-name']).toBe('find-order');
  const script = job.spec.template.spec.containers[0].command.at(-1);
  const ended = await Promise.all([0, 1, 2].map((index) => recipe.run(`JOB_COMPLETION_INDEX=${index}`, script)));
  expect(ended.map(({ code, out }) => [code, out])).toEqual([
    [0, ''],
    [0, MATCH],
    [1, ''],
  ]);
});
