/** The short form of `differential.release.test.ts`: the rows in which a group is likeliest to lose. */
import { it, onTestFinished } from 'vitest';
import { Scene } from '../listener/scene.js';
import { expectSameOrWarned } from './comparison.js';
import { BROKER_SETTINGS } from './programs.js';
import { rowsOf, warningsOf } from './rows.js';

const BY_DURATION = { programs: ['java-by-record'], starts: ['by_duration'], interruptions: ['restart'] } as const;

const rows = [
  ...rowsOf(),
  ...rowsOf(BY_DURATION),
  ...rowsOf({ programs: ['java-by-record', 'librdkafka'], starts: ['error'], interruptions: ['retention'] }),
  ...rowsOf({ programs: ['older-sarama'], shares: ['0.1%'], interruptions: ['retention'] }),
  ...rowsOf({
    programs: ['librdkafka'],
    starts: ['latest', 'earliest'],
    interruptions: ['restart'],
    ids: ['default-id'],
  }),
  ...rowsOf({ programs: ['java', 'librdkafka', 'sarama'], interruptions: ['switch'] }),
];
const warnings = [
  ...warningsOf('start_unproven', BY_DURATION),
  ...warningsOf('skipped_at_switch', { programs: ['sarama'], interruptions: ['switch'] }),
];

it("a group on a view gets the base's matches, or a warning", { timeout: 600_000 }, async ({ annotate }) => {
  const scene = await Scene.start({ settings: BROKER_SETTINGS });
  onTestFinished(() => scene.stop());
  await scene.listen();
  await annotate(await expectSameOrWarned(scene, { rows, warnings }));
});
