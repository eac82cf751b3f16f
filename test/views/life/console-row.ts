/** The state of a view's row in the console. A life calls the console's code directly, without a browser. */
import { statesOf } from '../../../src/console/groups/standing.js';
import type { ViewStatus } from '../../../src/api/views.js';

export function consoleRowOf(status: ViewStatus): { isOk: boolean; isBad: boolean; text: string } {
  const states = statesOf(status);
  return {
    isOk: states.every(({ tone }) => tone === 'good' || tone === 'plain'),
    isBad: states.some(({ tone }) => tone === 'bad'),
    text: states.map(({ label }) => label).join(', '),
  };
}
