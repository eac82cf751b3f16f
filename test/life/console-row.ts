/** The state of a view's row in the console. It is the only part of the product that a life calls directly. */
import { statesOf } from '../../src/console/groups/standing.js';
import type { ViewStatus } from '../../src/wire/views.js';

export function consoleRowOf(status: ViewStatus): { isOk: boolean; isBad: boolean; text: string } {
  const states = statesOf(status);
  return {
    isOk: states.every(({ tone }) => tone === 'good' || tone === 'plain'),
    isBad: states.some(({ tone }) => tone === 'bad'),
    text: states.map(({ label }) => label).join(', '),
  };
}
