/** The manual's query for an autoscaler, in a real Prometheus that scrapes two replicas while kcat reads a view. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { freePorts } from '../../support/free-ports.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { eventually, Scene } from '../proxy/scene.js';

const manual = readFileSync('docs/operating/lag.md', 'utf8');
const { query } = parse(/```yaml file=scaled-object.yaml\n(.*?)```/s.exec(manual)![1]!).spec.triggers[0].metadata;

async function stop(program: ChildProcess): Promise<void> {
  if (program.exitCode === null && program.kill()) await once(program, 'exit');
}

it('is 0 once kcat has read every match, rises for a match while it is stopped, and is empty without Winnow', async () => {
  const scene = await Scene.on(sharedBroker());
  onTestFinished(() => scene.stop());
  await scene.listen({ WINNOW_KAFKA_FETCH_ONCE: 'auto' });
  const idle = await scene.serve({
    WINNOW_KAFKA_FETCH_ONCE: 'auto',
    WINNOW_KAFKA_LISTEN: '127.0.0.1:0',
    WINNOW_KAFKA_PORTS: '',
  });
  let isIdleRunning = true;
  onTestFinished(async () => void (isIdleRunning && (await idle.stop())));
  const address = `127.0.0.1:${await freePorts(1)}`;
  const file = join(scene.folder, 'prometheus.json');
  const targets = [scene.httpAddress, idle.address].map((url) => new URL(url).host);
  const job = { job_name: 'winnow', scrape_interval: '3s', static_configs: [{ targets }] };
  writeFileSync(file, JSON.stringify({ scrape_configs: [job] }));
  const options = [`--config.file=${file}`, `--web.listen-address=${address}`, `--storage.tsdb.path=${file}.data`];
  const prometheus = spawn('prometheus', options, { stdio: 'ignore' });
  onTestFinished(() => stop(prometheus));

  const topic = await scene.topic(2);
  const view = await scene.view(topic);
  const group = `kcat-${view.name}`;
  const scaling = query.replace('safe-mode', view.name).replace('alerts', group);
  const valuesOf = async (expression: string): Promise<number[]> => {
    const reply = await fetch(`http://${address}/api/v1/query?${new URLSearchParams({ query: expression })}`);
    return (await reply.json()).data.result.map(({ value }) => Number(value[1]));
  };
  const expectValues = (expression: string, values: number[]) =>
    eventually(async () => expect(await valuesOf(expression), expression).toEqual(values));
  const write = (pattern: string) =>
    scene.official.produce({ topic: topic.name, partition: 0, records: scene.records(pattern) });
  /** A new group of kcat starts at the end unless it is told otherwise. */
  const startKcat = (): ChildProcess => {
    const args = ['-b', scene.address, '-X', 'auto.offset.reset=earliest', '-G', group, view.name];
    const kcat = spawn('kcat', args, { stdio: 'ignore' });
    onTestFinished(() => stop(kcat));
    return kcat;
  };

  // The second partition has no match, so its commit stays at 0, and its 100 records count as lag too.
  await scene.write(topic, '.'.repeat(100));
  await write(`x${'.'.repeat(3000)}`);
  await expectValues('count(winnow_views{state="ok"} == 1)', [2]);
  expect(await valuesOf(scaling)).toEqual([]);
  const kcat = startKcat();
  await expectValues(`sum by (instance) (winnow_view_lag{view="${view.name}"})`, [3100, 3100]);
  await expectValues(scaling, [0]);
  await stop(kcat);

  // The group is scaled to zero, and rejected records keep coming.
  const end = `min(winnow_view_end_offset{view="${view.name}", partition="0"})`;
  await eventually(async () => {
    await write('.'.repeat(20));
    expect((await valuesOf(end))[0]).toBeGreaterThan(3300);
  });
  expect(await valuesOf(`max(max_over_time(winnow_view_match_lag{view="${view.name}"}[4s]))`)).toEqual([0]);
  await write('.x..');
  await expectValues(scaling, [3]);
  startKcat();
  await expectValues(scaling, [0]);

  isIdleRunning = false;
  await Promise.all([idle.stop(), scene.killProxy()]);
  await expectValues(scaling, []);
}, 300_000);
