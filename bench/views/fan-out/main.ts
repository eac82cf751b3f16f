/**
 * Many readers of one topic, each with its own view: at the end of the topic (`live.ts`), or from its beginning
 * (`backlog.ts`). It compares builds, settings, Kafka Streams,
 * and readers that filter for themselves. bench/README.md has the options.
 */
import { outputOf } from '../../../test/support/installed.js';
import { missingForKafka } from '../../support/java-consumer.js';
import { measureBacklog } from './backlog.js';
import { measureLive } from './live.js';
import { readOptions } from './options.js';
import { onScene } from './scene.js';

const options = readOptions();
const missing = missingForKafka();
if (missing !== '') throw new Error(missing);
if (outputOf('ss', '-V') === undefined) throw new Error('Counting TCP bytes needs Linux, with ss from iproute2.');
if ((options.readers === 'kcat' || options.stalled > 0) && outputOf('kcat', '-V') === undefined)
  throw new Error('These readers need kcat.');

await onScene(options, options.where === 'live' ? measureLive : measureBacklog);
