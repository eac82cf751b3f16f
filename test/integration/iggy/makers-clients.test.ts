/** The stand-in is checked with software that we didn't write: Iggy's own Python clients. */
import { expect, it } from 'vitest';
import { QUESTIONS } from '../../support/iggy/fleet-records.js';
import { runMakersClient } from '../../support/iggy/makers-client.js';
import { standInLikeRecorded } from '../../support/iggy/reading.js';
import { readRecorded } from '../../support/iggy/recording.js';
import { IGGY_VERSIONS } from '../../support/iggy/stand-in.js';

it.each(IGGY_VERSIONS)('the Python client reads from the stand-in what it read from Iggy %s', async (version) => {
  const { results } = readRecorded(version).scenes[1]!;
  const iggy = await standInLikeRecorded(version, results);
  expect(await runMakersClient(version, iggy.port, QUESTIONS)).toEqual(results);
});
