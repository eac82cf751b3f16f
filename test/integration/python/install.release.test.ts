/**
 * Installs the Python client with the guide's commands, in an empty virtual environment outside the checkout, and runs
 * the guide's examples there. Both ways install the last commit.
 */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import { blocksOf, sectionOf } from '../../docs/pages.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { startKafkaBroker } from '../../support/kafka/kafka-broker.js';
import { Project, ROOT, succeeds } from '../package/project.js';

const GUIDE = 'docs/guides/python.md';
const PANDAS = 'numpy==2.6.0 pandas==3.1.2 python-dateutil==4.0.0 tzdata==2026.6';
const [fromGit, buildWheel, fromWheel] = sectionOf(GUIDE, 'Install').match(/(?<=`)pip [^`]+/g)!;

const INSTALLS = {
  'a git URL': fromGit.replace('GIT_URL', `git+${pathToFileURL(ROOT).href}`),
  'a wheel': `git clone --quiet "$CHECKOUT" clone; cd clone; ${buildWheel}; ${fromWheel}; cd ..; rm -rf clone`,
};

function joinedBlocks(wanted: string): string {
  return blocksOf(GUIDE)
    .flatMap(({ language, text }) => (language === wanted ? text : []))
    .join('');
}

/** Starts a broker whose only topic is `changes`, and the guide's service. Returns the service's address. */
async function serveChanges(folder: string): Promise<string> {
  const broker = await startKafkaBroker();
  onTestFinished(() => stopServices().finally(() => broker.stop()));
  const kafka = KafkaClient.start(broker.address);
  onTestFinished(() => kafka.stop());
  const fleet = blocksOf('docs/start.md').find(({ file }) => file === 'fleet.ndjson')!;
  const values = fleet.text.trimEnd().split('\n');
  await kafka.createTopic('changes');
  await kafka.produce({ topic: 'changes', records: values.map((value) => ({ value })) });
  const { address } = await serviceWith({
    WINNOW_CATALOG_FILE: join(folder, 'catalog.db'),
    WINNOW_KAFKA_BROKER: broker.address,
    WINNOW_KAFKA_LISTEN: '127.0.0.1:0',
  });
  return address;
}

describe.each(Object.entries(INSTALLS))('the Python client, installed from %s', (_, install) => {
  const project = new Project();
  const inEnvironment = async (commands: string): Promise<string> => {
    const script = `. venv/bin/activate; ${commands}`;
    return (await succeeds(project.run('bash', ['-ec', script], { CHECKOUT: ROOT, PYTHONPATH: undefined }))).out;
  };

  it("brings its types and only msgpack and urllib3, and runs the guide's examples", { timeout: 600_000 }, async () => {
    await succeeds(project.run('python3', ['-m', 'venv', 'venv']));
    await inEnvironment(install);
    expect(await inEnvironment('pip show --files winnow-client')).toMatch(/^Requires: msgpack, urllib3$.*py\.typed/ms);
    await inEnvironment(`pip install --no-compile --only-binary=:all: ${PANDAS}`);
    const address = await serveChanges(project.folder);
    project.write('guide.py', joinedBlocks('python').replace('http://127.0.0.1:7373', address));
    expect(await inEnvironment('python guide.py')).toBe(joinedBlocks('text'));
    await inEnvironment(`python "$CHECKOUT/test/integration/python/with_pandas.py" ${address}`);
  });
});
