/** The service's real advice, as the console shows it. */
import { expect, it } from 'vitest';
import { checkSamePrivacy } from '../../src/catalog/views/privacy.js';
import { checkSameTopics } from '../../src/catalog/views/view-mutations.js';
import type { StoredView } from '../../src/catalog/views/view.js';
import { inOwnWords, splitCommand } from '../../src/console/parts/own-words.js';
import { listsAdvice } from '../../src/scan/trial/list-advice.js';
import type { TopicAdmin } from '../../src/views/topic-admin.js';
import { mismatchesOf, recordsProblem, type Sighting } from '../../src/views/view-problems.js';

const VIEW = { name: 'eu.orders', topic: 'orders', base_id: 'a', topic_id: 'b', private: true } as StoredView;
const ADMIN = {} as TopicAdmin;

function refusalOf(check: () => void): string {
  try {
    check();
  } catch (thrown) {
    return (thrown as Error).message;
  }
  throw new Error('Nothing was refused.');
}

const replaced = { view: VIEW, own: { id: 'b', leaders: [1] }, base: { id: 'new', leaders: [1] } };

it.each([
  {
    message: [...mismatchesOf(ADMIN, replaced as unknown as Sighting)][0]!.detail,
    control: /Press "Delete" on the view's page and tick "Also delete its empty topic".* with "Private" ticked/,
  },
  {
    message: recordsProblem(ADMIN, { ...VIEW, state: 'deleted' }, true).detail,
    control: /press "Delete" on the view's page and tick "Make its empty topic an ordinary one"\.$/,
  },
  { message: refusalOf(() => checkSamePrivacy(VIEW, false)), control: /press "Delete" on the view's page/ },
  {
    message: refusalOf(() => checkSameTopics(VIEW, { ...VIEW, topic: 'refunds' })),
    control: /tick "Also delete its empty topic"/,
  },
  {
    message: listsAdvice([{ list: 'hide', text: 'a["(b)"]' }], [{ list: 'hide', text: 'c' }]),
    control: /^hide "a.*", "c"$/,
  },
])('names the control $control, and no flag or command', ({ message, control }) => {
  expect(inOwnWords(message)).toMatch(control);
  expect(inOwnWords(message)).not.toMatch(/--|winnow |eu\.orders`/);
});

it('drops only the sentence about --widen', () => {
  const message = 'It may show more. It lacks user.email. If that is meant, add --widen ("widen": true).';
  expect(inOwnWords(message)).toBe('It may show more. It lacks user.email.');
});

it('leaves a command that the console has no control for', () => {
  const message = 'The log is damaged (near byte 7). Check it with winnow inspect --verify.';
  expect(inOwnWords(message)).toBe(message);
});

it("splits off a command of Kafka's, unless it is all that the message says", () => {
  const command = 'kafka-acls --bootstrap-server b:9092 --add --allow-principal User:a';
  expect(splitCommand(`No ACL matches eu. Anyone can read it. Run this: ${command}`)).toEqual({
    text: 'No ACL matches eu. Anyone can read it.',
    tool: { about: 'Run this:', command },
  });
  expect(splitCommand(`Run this: ${command}`)).toEqual({ text: `Run this: ${command}` });
});
