/** The service's real advice, as the console shows it. */
import { expect, it } from 'vitest';
import { checkSamePrivacy } from '../../src/server/catalog/views/privacy.js';
import { checkSameTopics } from '../../src/server/catalog/views/view-mutations.js';
import type { StoredView } from '../../src/server/catalog/views/view.js';
import { ServiceError } from '../../src/client/errors.js';
import {
  adviceOn,
  hintOf,
  applyConsoleRemedy,
  messageOf,
  splitCommand,
  withoutFlags,
} from '../../src/console/parts/own-words.js';
import { problemOf } from '../../src/core/error-codes.js';
import { REASON_NAMES } from '../../src/core/record/verdict.js';
import { plainGain } from '../../src/api/view-gain.js';
import { showsMoreFindings } from '../../src/views/http/check/shows-more.js';
import type { ViewChange } from '../../src/views/http/check/view-change.js';
import { listsAdvice } from '../../src/views/tasks/trial/list-advice.js';
import type { TopicAdmin } from '../../src/views/topics/topic-admin.js';
import { mismatchesOf, recordsProblem, type ObservedView } from '../../src/views/topics/view-problems.js';
import { problemDocument } from '../../src/api/problem.js';
import type { ViewProblem } from '../../src/api/views.js';

const VIEW = { name: 'eu.orders', topic: 'orders', base_id: 'a', topic_id: 'b', private: true } as StoredView;
const ADMIN = {} as TopicAdmin;

function refusalOf(check: () => void): string {
  try {
    check();
  } catch (thrown) {
    return messageOf(new ServiceError(problemDocument(problemOf(thrown), 'id')));
  }
  throw new Error('Nothing was refused.');
}

const shown = ({ detail, remedy }: ViewProblem): string => applyConsoleRemedy(detail, remedy);
const lists = listsAdvice(
  [{ list: 'hide', text: 'a' }],
  ['b', '$&'].map((text) => ({ list: 'hide', text })),
);
const replaced = { view: VIEW, own: { id: 'b', leaders: [1] }, base: { id: 'new', leaders: [1] } };

it.each([
  {
    message: shown([...mismatchesOf(ADMIN, replaced as unknown as ObservedView)][0]!),
    control: /Press "Delete" on the view's page and tick "Also delete its empty topic".* with "Private" ticked/,
  },
  {
    message: shown(recordsProblem(ADMIN, { ...VIEW, state: 'deleted' }, true)),
    control: /press "Delete" on the view's page and tick "Make its empty topic an ordinary one"\.$/,
  },
  { message: refusalOf(() => checkSamePrivacy(VIEW, false)), control: /press "Delete" on the view's page/ },
  {
    message: refusalOf(() => checkSameTopics(VIEW, { ...VIEW, topic: 'refunds' })),
    control: /tick "Also delete its empty topic"/,
  },
  { message: applyConsoleRemedy(lists.cli, lists), control: /^hide "b", "\$&"$/ },
])('names the control $control, and no flag or command', ({ message, control }) => {
  expect(message).toMatch(control);
  expect(message).not.toMatch(/--|winnow |eu\.orders`/);
});

it('drops only the sentence about --widen, also from a refusal that quotes the finding', () => {
  const change = {
    view: { name: 'eu' },
    last: { state: 'living' },
    gains: [plainGain('unknown', 'It lacks user.email.')],
    isStrict: true,
  } as unknown as ViewChange;
  const findings = showsMoreFindings(change);
  const { hint: withoutAdvice } = showsMoreFindings({ ...change, widen: true })[0]!;
  const refusal = problemDocument({ code: 'conflict', detail: findings[0]!.hint, findings }, 'id');
  expect(refusal.detail).toContain('--widen');
  expect(hintOf(findings[0]!)).toBe(withoutAdvice);
  expect(messageOf(new ServiceError(refusal))).toBe(withoutAdvice);
});

it('drops a flag in brackets, and leaves a command that the console has no control for', () => {
  const message = 'The log is damaged (near byte 7). Check it with winnow inspect --verify.';
  expect(withoutFlags(`Use the codec text (--codec text). ${message}`)).toBe(`Use the codec text. ${message}`);
});

it.each(REASON_NAMES.slice(1))('gives the advice on the fault %s without a command or a flag', (reason) => {
  expect(withoutFlags(adviceOn({ reason }))).not.toMatch(/winnow |--as-table|^$/);
});

it("splits off a command of Kafka's, unless it is all that the message says", () => {
  const command = 'kafka-acls --bootstrap-server b:9092 --add --allow-principal User:a';
  expect(splitCommand(`No ACL matches eu. Anyone can read it. Run this: ${command}`)).toEqual({
    text: 'No ACL matches eu. Anyone can read it.',
    tool: { about: 'Run this:', command },
  });
  expect(splitCommand(`Run this: ${command}`)).toEqual({ text: `Run this: ${command}` });
});
