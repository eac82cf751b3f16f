/** Adds a cluster's schema registry to a request that names no topic to read, such as the validation of a filter. */
import { ServiceError } from '../../client/client.js';
import type { ShownCluster } from './place.js';

/**
 * Sends the request with the registry, and without it if that is refused: not every role may use it, few filters need
 * it.
 */
export async function withRegistry<T>(
  cluster: ShownCluster | undefined,
  send: (named?: { readonly registry: string }) => Promise<T>,
): Promise<T> {
  try {
    return await send(cluster && { registry: cluster.name });
  } catch (thrown) {
    if (thrown instanceof ServiceError && thrown.problem.field === '/registry') return send();
    throw thrown;
  }
}
