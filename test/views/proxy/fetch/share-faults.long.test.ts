/** The limit of faults in one ShareFetch. Each fault costs a pass, so this takes seconds. */
import { expect, it } from 'vitest';
import { SHARE_FAULTS_MAX } from '../../../../src/core/limits/fetch-limits.js';
import { share } from './stage.js';

it('withholds all that follows too many faults', async () => {
  const { fetch } = await share(`${'!'.repeat(SHARE_FAULTS_MAX)}x!x.`);
  expect(await fetch(0)).toMatchObject({ seen: [[2000]], acquired: ['2000-2000'] });
});
