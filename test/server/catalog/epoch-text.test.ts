/** The warning of a new epoch asks for changes to be made again only if some are known to be lost. */
import { expect, it } from 'vitest';
import { epochText } from '../../../src/server/catalog/epochs.js';

it.each([
  [9, 'gone back from position 9 to 7, so epoch 100 begins: make the changes after position 7 again'],
  [7, 'it has every change that this process knows of, and a plain restart needs nothing done'],
  [0, 'begins: a plain restart needs nothing done. After a restore or failover, check for changes after position 7'],
])('a process that had reached position %i finds the catalog at 7', (reached, text) => {
  expect(epochText({ epoch: 100, kept_position: 7 }, reached)).toContain(text);
});
