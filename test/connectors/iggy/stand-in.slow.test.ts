/** The stand-in for Iggy answers polls as the recorded servers did. */
import { expect, it } from 'vitest';
import { HEADER_BYTES } from '../../support/iggy/framing.js';
import { logAt, standInLikeRecorded } from '../../support/iggy/reading.js';
import { readRecorded, RECORDED_VERSIONS } from '../../support/iggy/recording.js';
import { CODES } from '../../support/iggy/stand-in.js';

it.each(RECORDED_VERSIONS)('sends the bytes that Iggy %s sent for each poll by offset', async (version) => {
  const { results, replies } = readRecorded(version).scenes[1]!;
  const log = logAt((await standInLikeRecorded({ version }, results)).url());
  // The kind of start is the fourteenth byte from the end.
  const polls = Object.entries(replies).filter(([key]) => new RegExp(`^${CODES.poll} .*01.{26}$`).test(key));
  expect(polls.length).toBeGreaterThan(4);
  for (const [key, reply] of polls) {
    const body = Buffer.from(key.split(' ')[1]!, 'hex');
    const sent = await log.send({
      code: CODES.poll,
      what: key,
      body,
      read: ({ bytes }) => bytes.toString('hex'),
      refused: () => '',
    });
    expect(sent, key).toBe(reply.slice(2 * (version === '0.9' ? HEADER_BYTES : 8)));
  }
});
