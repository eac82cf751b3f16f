/** The stand-in is checked with software that we didn't write: Iggy's own Python clients. */
import { expect, it } from 'vitest';
import { QUESTIONS } from '../../support/iggy/fleet-records.js';
import { IGGY_CLIENTS, runMakersClient } from '../../support/iggy/makers-client.js';
import { standInLikeRecorded } from '../../support/iggy/reading.js';
import { readRecorded } from '../../support/iggy/recording.js';
import { IGGY_VERSIONS } from '../../support/iggy/stand-in.js';

const PAIRS = IGGY_VERSIONS.flatMap((version) => IGGY_CLIENTS[version].map((client) => [client, version] as const));

it.each(PAIRS)('the Python client %s reads from the stand-in what it read from Iggy %s', async (client, version) => {
  const { scenes, answers } = readRecorded(version);
  const iggy = await standInLikeRecorded(version, scenes[1]!.results);
  expect(await runMakersClient(client, iggy.port, QUESTIONS)).toEqual(answers[client]);
});
