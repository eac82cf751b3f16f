/** Chooses the client for a broker by the scheme of its URL. The rest of Winnow sees only a {@link RemoteLog}. */
import type { RemoteSettings } from '../config/remote-url.js';
import { IggyLog } from './iggy/iggy-log.js';
import { KafkaLog } from './kafka/client/kafka-log.js';
import type { RemoteLog } from './remote/remote-log.js';

/** Doesn't connect yet. Throws if a file that the URL names is unusable. `onThrottle` gets each quota delay. */
export function openRemoteLog(name: string, settings: RemoteSettings, onThrottle?: (ms: number) => void): RemoteLog {
  if ('address' in settings) return new IggyLog(name, settings);
  return Object.assign(new KafkaLog(name, settings), { onThrottle });
}
