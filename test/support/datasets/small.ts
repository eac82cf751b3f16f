/** Dataset `small`: sensor readings of about 100 bytes, where the cost of each record counts more than its bytes. */
import type { Dataset } from './dataset.js';
import { Random } from './random.js';

const SEED = 2;
const FIRST_MS = Date.UTC(2026, 0, 1);

const random = new Random();

/** Each `device` has 0.1 % of the records, and each `site` 5 %. */
export const SMALL: Dataset = {
  name: 'small',
  record(index) {
    random.place(SEED, index);
    const reading = {
      time: FIRST_MS + 7 * index,
      device: `sensor-${random.between(1000, 1999)}`,
      site: `hall-${random.between(10, 29)}`,
      celsius: random.between(100, 350) / 10,
      state: random.pick(['idle', 'heating', 'cooling']),
    };
    const timestamp = BigInt(reading.time) * 1000n;
    return { payload: Buffer.from(JSON.stringify(reading)), headers: new Uint8Array(), timestamp };
  },
};
