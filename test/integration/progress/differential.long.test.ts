/** The short form of `differential.release.test.ts`: the rows in which a group is likeliest to lose. */
import { it, onTestFinished } from 'vitest';
import { Scene } from '../proxy/scene.js';
import { expectSameMatches } from './comparison.js';
import { BROKER_SETTINGS } from './programs.js';
import { rowsOf } from './rows.js';

/** None of these commits by itself before its first match. */
const JAVA = ['java-by-record', 'java-848-by-record', 'java-assign-by-record'] as const;
const LIBRDKAFKA = ['librdkafka', 'librdkafka-848', 'librdkafka-assign'] as const;
const OTHERS = ['kafkajs', 'sarama', 'older-sarama', 'franz-go', 'kafka-go'] as const;

const rows = [
  // A restart with retention shows all that a plain restart does.
  ...rowsOf({ programs: [...JAVA, ...LIBRDKAFKA, ...OTHERS], interruptions: ['retention', 'kill'] }),
  ...rowsOf({ programs: ['java-848-by-record', 'librdkafka', 'franz-go', 'sarama'], interruptions: ['rebalance'] }),
  ...rowsOf({ programs: ['java', 'librdkafka-assign', 'java-transactions'], interruptions: ['restart'] }),
  ...rowsOf({ programs: ['java-by-record'], starts: ['by_duration'], interruptions: ['restart'] }),
  ...rowsOf({ programs: ['java'], interruptions: ['retention'] }),
  ...rowsOf({ programs: ['java-by-record', 'librdkafka'], starts: ['error'], interruptions: ['retention'] }),
  ...rowsOf({ programs: ['older-sarama'], shares: ['0.1%'], interruptions: ['retention'] }),
  ...rowsOf({
    programs: ['librdkafka'],
    starts: ['latest', 'earliest'],
    interruptions: ['restart'],
    ids: ['default-id'],
  }),
  ...rowsOf({ programs: ['java', 'librdkafka', 'sarama'], interruptions: ['switch'] }),
  ...rowsOf({ programs: ['librdkafka'], interruptions: ['skip'] }),
];

it(
  'a group on a view gets every match that it gets on the source topic',
  { timeout: 600_000 },
  async ({ annotate }) => {
    const scene = await Scene.start({ settings: BROKER_SETTINGS });
    onTestFinished(() => scene.stop());
    await scene.listen();
    await annotate(await expectSameMatches(scene, { rows }));
  },
);
