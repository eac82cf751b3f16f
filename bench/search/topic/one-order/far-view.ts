/** Reads a backlog through a service that is far from its broker. A listener's connections aren't multiplied as a search's are. */
import { join } from 'node:path';
import { startListener } from '../../../views/stage.js';
import { PATIENT_SETTINGS } from '../../../../test/support/service-process.js';
import { isWanted, type Plan, race } from './race.js';

/** `broker` has the topic `orders`. */
export async function raceViews(plan: Plan, broker: string, needle: string): Promise<void> {
  const [ofView, ofSearch] = ["Far: a view's backlog, 30 ms", 'Far: one id through a service, 30 ms'];
  if (!isWanted(plan, ofView) && !isWanted(plan, ofSearch)) return;
  const settings = { ...PATIENT_SETTINGS, WINNOW_KAFKA_CACHE_MAX: '16MiB', WINNOW_BROKERS_FAR: `kafka://${broker}` };
  const catalog = join(plan.folder, 'catalog.db');
  const { service, address, winnow } = await startListener(`kafka://${broker}`, catalog, { settings });
  try {
    // The service remembers a filter's matches, so each round has a new one.
    let round = 0;
    const newFilter = () => ({ dialect: 'cel', filter: `id == "${needle}" || seq == ${(round -= 1)}` }) as const;
    await winnow.view('one').create('orders', newFilter());
    const prepare = (): Promise<unknown> => winnow.view('one').change(newFilter());
    await race(plan, ofView, [{ name: 'kcat', command: ['kcat', '-b', address, '-C', '-t', 'one', '-eq'], prepare }]);
    const grep = ['grep', '-F', needle, 'far/orders', '--address', service.address];
    await race(plan, ofSearch, [{ name: 'this build', command: [process.execPath, plan.mains[0]!, ...grep] }]);
  } finally {
    await service.stop();
  }
}
