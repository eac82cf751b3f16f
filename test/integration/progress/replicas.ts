/** Two replicas at a scene's address. A client's connections go to them in turn. */
import { onTestFinished } from 'vitest';
import { startBalancer, type Tap } from '../proxy/balancer.js';
import type { Scene } from '../proxy/scene.js';

const HOSTS = ['127.0.0.2', '127.0.0.3'] as const;

/** The first is the scene's own proxy. The second and the balancer stop with the test. */
export class Replicas {
  readonly #scene: Scene;
  readonly #settings: Record<string, string>;

  constructor(scene: Scene, catalogUrl: string, more: Record<string, string> = {}) {
    this.#scene = scene;
    this.#settings = {
      WINNOW_POOL_WORKERS: '1',
      WINNOW_CATALOG_FILE: '',
      WINNOW_CATALOG_URL: catalogUrl,
      WINNOW_KAFKA_ADVERTISED_HOST: '127.0.0.1',
      ...more,
    };
  }

  /** It replaces one that runs. `main` may be the command of an earlier release. */
  startFirst(main?: string): Promise<void> {
    return this.#scene.listen(this.#settingsOf(HOSTS[0]), main);
  }

  async startSecond(): Promise<void> {
    const second = await this.#scene.serve(this.#settingsOf(HOSTS[1]));
    onTestFinished(async () => void (await second.stop()));
  }

  async startBalancer(tap?: Tap): Promise<void> {
    onTestFinished(await startBalancer(this.#scene.ports, HOSTS, tap));
  }

  #settingsOf(host: string): Record<string, string> {
    return { ...this.#settings, WINNOW_KAFKA_LISTEN: `${host}:${this.#scene.ports[0]}` };
  }
}

export async function startReplicas(
  scene: Scene,
  catalogUrl: string,
  more: Record<string, string> = {},
  tap?: Tap,
): Promise<void> {
  const replicas = new Replicas(scene, catalogUrl, more);
  await replicas.startFirst();
  await replicas.startSecond();
  await replicas.startBalancer(tap);
}
