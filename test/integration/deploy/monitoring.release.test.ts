/** The alerts and the dashboard of config/deploy/, in a real Prometheus that scrapes a service in front of a broker. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { cel } from '../../../src/client/client.js';
import { makeIdentity } from '../../support/certificates.js';
import { freePorts } from '../../support/free-ports.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { eventually, FILTER, Scene } from '../proxy/scene.js';

const ALERTS = resolve('config/deploy/alerts.yaml');
const CASES = 'test/integration/deploy/alert-cases.yaml';
const rules = readFileSync(ALERTS, 'utf8');
const dashboard = JSON.parse(readFileSync('config/deploy/dashboard.json', 'utf8'));

/** What Grafana puts in place of its variables. */
const VARIABLES = { $job: 'winnow', $instance: '.+', $__rate_interval: '10m', $__range: '1h' };

const namesIn = (text: string, pattern: RegExp) => new Set(Array.from(text.matchAll(pattern), ([, name]) => name));

it('promtool fires each alert, and none for a healthy service', () => {
  expect(execFileSync('promtool', ['test', 'rules', CASES], { encoding: 'utf8' })).toContain('SUCCESS');
  expect(namesIn(readFileSync(CASES, 'utf8'), /alertname="(\w+)"/g)).toEqual(namesIn(rules, /alert: (\w+)/g));
});

describe('a Prometheus that scrapes a view and a group, each stuck at a broken record', () => {
  let scene: Scene;
  let prometheus: ChildProcess;
  let address: string;
  let names: { topic: string; view: string; group: string };

  async function ask(path: string, parameters: Record<string, string> = {}) {
    const reply = await fetch(`http://${address}/api/v1/${path}?${new URLSearchParams(parameters)}`);
    const { data, error } = await reply.json();
    expect(error).toBeUndefined();
    return data;
  }

  async function expectData(query: string): Promise<Record<string, string>[]> {
    const { result } = await ask('query', { query });
    const measured = result.filter(({ value }) => Number.isFinite(Number(value[1])));
    expect(measured, query).not.toEqual([]);
    return measured.map(({ metric }) => metric);
  }

  beforeAll(async () => {
    scene = await Scene.on(sharedBroker());
    const { cert } = makeIdentity(scene.folder, 'authority');
    await scene.listen({ WINNOW_BROKERS_OTHER: `kafkas://127.0.0.1:1?ca=${cert}`, WINNOW_KAFKA_DRIFT_INTERVAL: '1s' });
    address = `127.0.0.1:${await freePorts(1)}`;
    const file = join(scene.folder, 'prometheus.json');
    const job = { job_name: 'winnow', static_configs: [{ targets: [new URL(scene.httpAddress).host] }] };
    const global = { scrape_interval: '2s', evaluation_interval: '1s' };
    writeFileSync(file, JSON.stringify({ global, rule_files: [ALERTS], scrape_configs: [job] }));
    const options = [`--config.file=${file}`, `--web.listen-address=${address}`, `--storage.tsdb.path=${file}.data`];
    prometheus = spawn('prometheus', options, { stdio: 'ignore' });
    const topic = await scene.topic();
    // The default codec would read the record that is labelled as CBOR, instead of leaving it out.
    const filter = { ...FILTER, codec: 'json' } as const;
    const [view, group] = [await scene.view(topic, filter), await scene.group(topic, 'billing', filter)];
    names = { topic: topic.name, view: view.name, group };
    await scene.write(topic, 'x..x');
    scene.open('java', view, { group: 'audit' });
    scene.open('java', topic, { group });
    // A rate needs a scrape from before the next records.
    await eventually(() => expectData('winnow_kafka_view_records_examined_total'));
    const foreign = { value: '{}', headers: [['agdx.ct', '3']] as const };
    await scene.official.produce({
      topic: topic.name,
      partition: 0,
      records: [foreign, { value: '{"level":"alarm"' }],
    });
    const segments = [{ format: 'ndjson', bytes: btoa('{"n":1}\n{"n":"1"}\n{"n":\n') }];
    const filters = [{ id: 'f', dialect: 'cel', filter_text: 'n > 0' }];
    const scan = { v: 1, source: { stream: 's', topic: 't' }, partition_id: 0, segments, filters };
    const headers = { 'content-type': 'application/json' };
    const reply = await fetch(`${scene.httpAddress}/v1/scan`, { method: 'POST', headers, body: JSON.stringify(scan) });
    expect(reply.status, await reply.text()).toBe(200);
  }, 180_000);

  afterAll(async () => {
    if (prometheus?.kill()) await once(prometheus, 'exit');
    await scene.closeConsumers();
    await scene.stop();
  });

  it('has data for every query of the dashboard, with the labels that its legend names', async () => {
    const targets = dashboard.panels.flatMap((panel) => panel.targets ?? []);
    expect(targets.length).toBeGreaterThan(20);
    for (const { expr, legendFormat = '' } of targets) {
      const [labels] = await eventually(() => expectData(expr.replaceAll(/\$\w+/g, (name) => VARIABLES[name])));
      expect(Object.keys(labels), expr).toEqual(expect.arrayContaining([...namesIn(legendFormat, /{{(\w+)}}/g)]));
    }
  }, 180_000);

  /** Only a view or group with schema drift has a series of `view_drifted` or `group_drifted`. */
  async function renameTestedField(): Promise<void> {
    const topic = await scene.topic();
    const filter = cel`region == "eu"`;
    await scene.view(topic, filter);
    await scene.group(topic, 'drifted', filter);
    const records = Array.from({ length: 200 }, (_, id) => ({
      value: JSON.stringify({ id, total: id % 7, [id < 100 ? 'region' : 'area']: id % 2 ? 'eu' : 'us' }),
    }));
    await scene.official.produce({ topic: topic.name, partition: 0, records });
  }

  it('has every metric and every value of a label that an alert names', async () => {
    await renameTestedField();
    for (const [, metric, label, values] of rules.matchAll(/(winnow_\w+)(?:{(\w+)[=!~]+"([^"]+)"})?/g)) {
      const queries = values?.split('|').map((value) => `${metric}{${label}="${value}"}`) ?? [metric];
      for (const query of queries) await eventually(() => expectData(query));
    }
  }, 180_000);

  it('names the view and the group in its alerts', async () => {
    const { topic, view, group } = names;
    await eventually(async () => {
      const { alerts } = await ask('alerts');
      expect(alerts.map(({ annotations }) => annotations.summary)).toEqual(
        expect.arrayContaining([
          `Partition 0 of the view ${view} is stuck at offset 5`,
          "Scans end at a record that their reader can't pass (fault)",
          'Scans of the shard default leave records out (type_mismatch)',
          `Records for ${group} are left out (foreign_codec)`,
          `Records for ${view} are left out (foreign_codec)`,
          `The group ${group} is stuck at offset 5 of ${topic}, partition 0`,
        ]),
      );
    });
  }, 180_000);
});
