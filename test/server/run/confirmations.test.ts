/** However many requests confirm the catalog's position, it gets few questions, and none answers a later request. */
import { expect, it, vi } from 'vitest';
import type { Catalog } from '../../../src/server/catalog/catalog.js';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import { Policies } from '../../../src/server/run/groups/policies.js';

function onSilentCatalog() {
  const questions: { resolve(position: number): void; reject(fault: Error): void }[] = [];
  const position = () => new Promise<number>((resolve, reject) => questions.push({ resolve, reject }));
  const policies = new Policies({
    catalog: { position } as Catalog,
    metrics: { recordCatalogRead() {}, recordPolicy() {} },
    clock: PROCESS_CLOCK,
    cache: { cached: 1, age_max: 1, unbound_age_max: 1 },
    confirmMsMax: 600_000,
    answerMsMax: 600_000,
    onFault() {},
  });
  return {
    questions,
    untilAsked: (count: number) => vi.waitFor(() => expect(questions).toHaveLength(count), 20_000),
    /** Returns the different answers of a hundred requests. */
    async askMany(): Promise<number[]> {
      const positions = Array.from({ length: 100 }, () => policies.position(policies.confirmation()));
      return [...new Set(await Promise.all(positions))];
    },
  };
}

it('three confirmations overlap, and all later requests share the fourth', async () => {
  const { questions, untilAsked, askMany } = onSilentCatalog();
  const answers: Promise<number[]>[] = [];
  for (const count of [1, 2, 3]) {
    answers.push(askMany());
    await untilAsked(count);
  }
  // Each look is 50 ms after the last, which would be time enough for a confirmation of its own.
  await vi.waitUntil(() => answers.push(askMany()) === 6, 20_000);
  expect(questions).toHaveLength(3);
  for (const [at, question] of questions.entries()) question.resolve(at);
  await untilAsked(4);
  questions[3]!.resolve(3);
  expect(await Promise.all(answers)).toEqual([[0], [1], [2], [3], [3], [3]]);
});

it('the requests of a failed confirmation share one second try, which no later request joins', async () => {
  const { questions, untilAsked, askMany } = onSilentCatalog();
  const answers: Promise<number[]>[] = [];
  for (const at of [0, 2]) {
    answers.push(askMany());
    await untilAsked(at + 1);
    questions[at]!.reject(new Error('lost'));
    await untilAsked(at + 2);
  }
  for (const at of [1, 3]) questions[at]!.resolve(at);
  expect(await Promise.all(answers)).toEqual([[1], [3]]);
});
