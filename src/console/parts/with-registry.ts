/** Names a cluster's schema registry in a request that reads none of its records. */
import { ServiceError } from '../../client/client.js';
import type { ShownCluster } from './place.js';

/** Not every role that reads a topic may name its registry. Most filters need none, so those callers ask without. */
export async function withRegistry<T>(
  cluster: ShownCluster | undefined,
  ask: (named?: { readonly registry: string }) => Promise<T>,
): Promise<T> {
  try {
    return await ask(cluster && { registry: cluster.name });
  } catch (thrown) {
    if (thrown instanceof ServiceError && thrown.problem.field === '/registry') return ask();
    throw thrown;
  }
}
