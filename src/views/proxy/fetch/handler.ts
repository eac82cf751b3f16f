/** Creates the function that the proxy's connections call for each Fetch and ShareFetch request. */
import type { FetchHandler } from '../exchange.js';
import { Warnings } from './warnings.js';
import type { FilteringOptions } from '../fetch-options.js';
import { Selections } from './selections.js';
import { ViewLogs } from '../view-logs/view-logs.js';
import { Fetches } from './fetches.js';
import { ShareFetches } from './share-fetches.js';
import { TimedCall } from './timed-call.js';

export function createFetchHandler(options: FilteringOptions): FetchHandler {
  const warnings = new Warnings(options);
  const selections = new Selections(options);
  const { fetch_once, private_bases } = options.settings;
  const viewLogs = fetch_once || private_bases.length > 0 ? new ViewLogs(options) : undefined;
  options.metrics.fetches.watchPool('results', options.fetchFilter.memory);
  const kinds = {
    Fetch: new Fetches(options, selections, warnings, viewLogs),
    ShareFetch: new ShareFetches(options, selections, warnings),
  };
  const handle: FetchHandler = async (call) => {
    const timed = new TimedCall(call, options.clock);
    const reply = await kinds[call.kind].answer(call, timed);
    options.metrics.fetches.recordFetch(call.kind, timed.addedMs);
    return reply;
  };
  return Object.assign(handle, { close: () => viewLogs?.close() });
}
