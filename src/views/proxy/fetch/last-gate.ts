/**
 * Remembers how one connection's last Fetch has passed the gate, if that read one view from view logs.
 *
 * PERF: most Fetches repeat the one before. A route depends only on the view, and the gate only on the route and the
 * right. So while the catalog has the same view and the broker's yes still holds, both would give the same answers
 * again.
 */
import type { StoredView } from '../../../server/catalog/views/view.js';
import type { KafkaTopics } from '../../../server/catalog/views/views.js';
import type { FetchCall } from '../exchange.js';
import { type Gates, topicToAuthorize, type Routes, viewOf } from './gate.js';

export class LastGate {
  #last: { readonly view: StoredView; readonly routes: Routes; readonly gates: Gates } | undefined;

  note(routes: Routes, gates: Gates): void {
    if (gates === this.#last?.gates) return;
    const [route] = gates.values();
    const isShared = gates.size === 1 && route!.is === 'open' && route!.mode !== 'client';
    this.#last = isShared ? { view: viewOf(route!)!, routes, gates } : undefined;
  }

  /** Returns the last routes, if they are those of these topics. */
  routesOf(names: readonly string[], topics: KafkaTopics | undefined): Routes | undefined {
    const last = this.#last;
    const isSame = last !== undefined && names.length === 1 && last.routes.has(names[0]!);
    return isSame && topics?.viewNamed(last.view.name) === last.view ? last.routes : undefined;
  }

  /** Returns what `passGate` would, or undefined if that has to be asked. */
  gatesOf(
    routes: Routes,
    call: Pick<FetchCall, 'knownRight'>,
    mayShare: (view: StoredView) => boolean,
    trustedMs: number,
  ): Gates | undefined {
    const last = this.#last;
    const guard = last?.routes === routes ? topicToAuthorize(last.view, mayShare) : undefined;
    return guard !== undefined && call.knownRight(guard, trustedMs) === 'granted' ? last!.gates : undefined;
  }
}
