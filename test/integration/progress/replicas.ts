/** Two replicas at a scene's address. A client's connections go to them in turn. */
import { onTestFinished } from 'vitest';
import { startBalancer, type Tap } from '../listener/balancer.js';
import type { Scene } from '../listener/scene.js';

const HOSTS = ['127.0.0.2', '127.0.0.3'] as const;

/** The first is the scene's own listener. The second and the balancer stop with the test. */
export async function startReplicas(
  scene: Scene,
  catalogUrl: string,
  more: Record<string, string> = {},
  tap?: Tap,
): Promise<void> {
  const settingsOf = (host: string): Record<string, string> => ({
    WINNOW_POOL_WORKERS: '1',
    WINNOW_CATALOG_FILE: '',
    WINNOW_CATALOG_URL: catalogUrl,
    WINNOW_KAFKA_ADVERTISED_HOST: '127.0.0.1',
    WINNOW_KAFKA_LISTEN: `${host}:${scene.ports[0]}`,
    ...more,
  });
  await scene.listen(settingsOf(HOSTS[0]));
  const second = await scene.serve(settingsOf(HOSTS[1]));
  onTestFinished(async () => void (await second.stop()));
  onTestFinished(await startBalancer(scene.ports, HOSTS, tap));
}
