/** The script and the rules of docs/guides/recipes.md, with a broker, the node exporter and Prometheus. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { blocksUnder } from '../../docs/pages.js';
import { MAIN, winnow } from '../../support/command.js';
import { freePorts } from '../../support/free-ports.js';
import { endingWithUs, findNodeExporter, findOnPath } from '../../support/installed.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { eventually, receivedBy, Scene, type Topic } from '../proxy/scene.js';
import { Recipe } from './recipe.js';

const BLOCKS = blocksUnder('docs/guides/recipes.md', "Alert on a view's matches");
const [MATCH, OTHER, BROKEN] = ['{"level":"alarm"}', '{"level":"info"}', '{"level":"alarm"'];
const MINUTE_MS = 60_000;
const SLOW = { timeout: 300_000 };

let scene: Scene;

beforeAll(async () => {
  scene = await Scene.on(sharedBroker());
  await scene.listen();
}, 180_000);

afterAll(async () => {
  await scene.closeConsumers();
  await scene.stop();
});

function start(folder: string, program: string, options: string[]): void {
  const child = spawn(...endingWithUs('KILL', program, options), { cwd: folder, stdio: 'ignore' });
  const ended = once(child, 'exit');
  onTestFinished(async () => void (child.kill('SIGKILL') && (await ended)));
}

/** Makes a view, and starts a Prometheus with the page's rules. */
async function follow() {
  const base = await scene.topic(2);
  const view = await scene.view(base);
  const replacements = { '127.0.0.1:9192': scene.address, '/var/lib/prometheus/node-exporter': '.' };
  const recipe = new Recipe(BLOCKS, { ...replacements, 'safe-mode': view.name });
  const [exporter, prometheus] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const textfiles = ['--collector.disable-defaults', '--collector.textfile', '--collector.textfile.directory=.'];
  start(recipe.folder, findNodeExporter()!, [`--web.listen-address=${exporter}`, ...textfiles]);
  const configuration = {
    global: { scrape_interval: '1s', evaluation_interval: '1s' },
    rule_files: ['match-rules.yaml'],
    scrape_configs: [{ job_name: 'node', static_configs: [{ targets: [exporter] }] }],
  };
  writeFileSync(join(recipe.folder, 'prometheus.yml'), JSON.stringify(configuration));
  const files = ['--config.file=prometheus.yml', '--storage.tsdb.path=data'];
  start(recipe.folder, 'prometheus', [`--web.listen-address=${prometheus}`, ...files]);

  const ask = async (query: string): Promise<{ metric: { alertname: string }; value: [number, string] }[]> =>
    (await (await fetch(`http://${prometheus}/api/v1/query?${new URLSearchParams({ query })}`)).json()).data.result;
  const command = recipe.commands[0]!.replace('* * * * * ', '');
  const expectState = (rates: number[], alerts: string[]): Promise<void> =>
    eventually(async () => {
      const found = await ask(`view:matches:per_minute{view="${view.name}"}`);
      expect(found.map(({ value }) => Number(value[1]))).toEqual(rates);
      expect((await ask('ALERTS')).map(({ metric }) => metric.alertname)).toEqual(alerts);
    });
  return {
    recipe,
    command,
    base,
    view,
    async expectRate(perMinute: number, alerts: string[] = []): Promise<void> {
      expect(await recipe.run(command)).toEqual({ code: 0, out: '', error: '' });
      await expectState([perMinute], alerts);
    },
    async expectNoRate(reason: string): Promise<void> {
      expect(await recipe.run(command)).toMatchObject({ code: 2, error: expect.stringContaining(reason) });
      await expectState([], ['MatchesNotCounted']);
    },
  };
}

/** Writes `count` matches to each partition, each after a record that doesn't match. */
async function writeMatches({ name, partitions }: Topic, count: number, timestamp = Date.now()): Promise<void> {
  const records = Array.from({ length: count }, () => [OTHER, MATCH].map((value) => ({ value, timestamp }))).flat();
  for (const partition of partitions) await scene.official.produce({ topic: name, partition, records });
}

it('each match counts once, with no reader and with three', SLOW, async () => {
  const { recipe, command, base, view, expectRate } = await follow();
  await writeMatches(base, 1, Date.now() - 6 * MINUTE_MS);
  await expectRate(0);
  await writeMatches(base, 1, Date.now() + 60 * MINUTE_MS);
  await writeMatches(base, 20);
  await expectRate(8);

  const readers = ['a', 'b', 'c'].map((name) => scene.open('java', view, { group: `${view.name}-${name}` }));
  await writeMatches(base, 10);
  await eventually(() => expect(receivedBy(readers)).toHaveLength(3 * 2 * 32));
  const second = await scene.view(base);
  expect(await recipe.run(command.replace(view.name, second.name))).toMatchObject({ code: 0 });
  await expectRate(12, ['ManyMatches']);
  await scene.closeConsumers();
});

it('a count that fails or is cut off gives no rate, and the next good one does', SLOW, async () => {
  const { recipe, base, view, expectRate, expectNoRate } = await follow();
  const [topic, address] = [base.name, ['--address', scene.httpAddress]];
  const manage = async (verb: string, ...options: string[]): Promise<void> =>
    expect(await winnow(['view', verb, view.name, ...options, ...address])).toMatchObject({ code: 0 });
  await scene.official.produce({ topic, records: [{ value: BROKEN }] });
  await expectNoRate("couldn't be read to the end");
  await manage('skip', '--partition', '0', '--offset', '0');
  await expectRate(0);

  await scene.official.produce({ topic, records: [{ value: OTHER }], transaction: topic });
  await writeMatches({ name: topic, partitions: [0] }, 5);
  await expectNoRate('open transaction');
  await scene.official.endTransaction(topic, 'commit');
  await eventually(() => expectRate(1));

  await manage('pause');
  await expectNoRate('paused');
  await manage('resume');
  await expectRate(1);

  recipe.writeProgram('timeout', `shift; exec "${findOnPath('timeout')}" 0.01 "$@"`);
  await expectNoRate('exit code 124');
  await recipe.run('rm timeout');
  // Node exits with 1 after a crash, as grep does without a match.
  recipe.writeProgram('winnow', 'exit 1');
  await expectNoRate('exit code 1');
  recipe.writeProgram('winnow', `exec "${process.execPath}" "${MAIN}" "$@"`);
  await expectRate(1);

  await scene.killProxy();
  await expectNoRate('exit code 2');
  await scene.listen();
});

it("the broker's address, where the view is an empty topic, gives no count", async () => {
  const view = await scene.view(await scene.topic());
  const replacements = { '127.0.0.1:9192': scene.broker.address, '/var/lib/prometheus/node-exporter': '.' };
  const ended = await new Recipe(BLOCKS, replacements).run(`bash count-matches.sh ${view.name}`);
  expect(ended).toMatchObject({ code: 2, error: expect.stringContaining("a view's empty topic") });
});

it('two machines that count give one rate, and an old count raises the second alert', async () => {
  const recipe = new Recipe(BLOCKS);
  // Both count 40 matches each minute, and stop after the tenth.
  const series = ['a', 'b'].flatMap((instance) => [
    { series: `view_matches_5m{view="safe-mode", instance="${instance}"}`, values: '40x20' },
    { series: `view_counted_seconds{view="safe-mode", instance="${instance}"}`, values: '0+60x10 600x9' },
  ]);
  const rate = { labels: 'view:matches:per_minute{view="safe-mode"}', value: 8 };
  const test = {
    interval: '1m',
    input_series: series,
    promql_expr_test: [
      { expr: rate.labels, eval_time: '12m', exp_samples: [rate] },
      { expr: rate.labels, eval_time: '13m', exp_samples: [] },
    ],
    alert_rule_test: [
      { alertname: 'MatchesNotCounted', eval_time: '17m', exp_alerts: [] },
      { alertname: 'MatchesNotCounted', eval_time: '18m', exp_alerts: [{ exp_labels: { view: 'safe-mode' } }] },
    ],
  };
  writeFileSync(join(recipe.folder, 'cases.json'), JSON.stringify({ rule_files: ['match-rules.yaml'], tests: [test] }));
  expect(await recipe.run('promtool test rules cases.json')).toMatchObject({ code: 0, error: '' });
});
