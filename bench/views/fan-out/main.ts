/**
 * Many readers of one topic, each with its own view: at the end of the topic (`live.ts`), from its beginning
 * (`backlog.ts`), or through a freeze of the service (`overload.ts`). It compares builds, settings, Kafka Streams,
 * and readers that filter for themselves. bench/README.md has the options.
 */
import { outputOf } from '../../../test/support/installed.js';
import { missingForKafka } from '../../support/java-consumer.js';
import { GROUP_BENCHMARKS, readGroupOptions } from '../groups/main.js';
import { measureBacklog } from './backlog.js';
import { measureChurn } from './churn.js';
import { measureFarBroker } from './far-broker.js';
import { measureLive } from './live.js';
import { readOptions } from './options.js';
import { measureOverload } from './overload.js';
import { measurePolling } from './polling.js';
import { measureQuota } from './quota.js';
import { onScene } from './scene.js';
import { measureStatus } from './status.js';

// These have a scene and options of their own.
const ofGroups = GROUP_BENCHMARKS.get(process.argv[2] ?? '');
if (ofGroups !== undefined) {
  await ofGroups(readGroupOptions(process.argv.slice(3)));
  process.exit();
}

const options = readOptions();
const missing = missingForKafka();
if (missing !== '') throw new Error(missing);
if (outputOf('ss', '-V') === undefined) throw new Error('Counting TCP bytes needs Linux, with ss from iproute2.');
if ((options.readers === 'kcat' || options.stalled > 0) && outputOf('kcat', '-V') === undefined)
  throw new Error('These readers need kcat.');

const benchmarks = {
  live: measureLive,
  backlog: measureBacklog,
  churn: measureChurn,
  overload: measureOverload,
  polling: measurePolling,
  quota: measureQuota,
  status: measureStatus,
};
if (options.where === 'far-broker') await measureFarBroker(options);
else await onScene(options, benchmarks[options.where]);
