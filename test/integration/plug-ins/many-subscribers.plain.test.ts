/** A thousand MQTT subscribers share the channel of examples/aedes/, in real Aedes and with a whole service. */
import { afterEach, it } from 'vitest';
import { stopServices } from '../../support/http-service.js';
import { startAedesBroker } from './aedes-broker.js';
import { serveManySubscribers } from './many-subscribers.js';

afterEach(stopServices);

it('gives each of 1,000 subscribers exactly its messages through restarts, a late batch, bad filters and large messages', () =>
  serveManySubscribers(({ address }) => startAedesBroker(address)));
