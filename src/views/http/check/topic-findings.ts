/**
 * Checks that the topic that a filter is for isn't a view. The lookup uses Winnow's own login. So a caller who may set
 * the topic's filters learns this, even without the right to read its records.
 */
import { asRefusal } from '../../../core/error-codes.js';
import type { Finding } from '../../../api/filter-request.js';
import { mistake } from '../../../api/findings.js';
import type { RouteCall } from '../../../server/http/route.js';
import { unlessNotFound } from '../../../server/http/routes/catalog-change.js';
import type { FoundLog } from '../../../server/http/routes/find-log.js';
import { oncePerSample } from './shared-sample.js';

/** Returns a finding if the topic is a view's empty placeholder topic, even of a view that the catalog has lost. */
export async function viewFinding(call: RouteCall, log: FoundLog): Promise<Finding | undefined> {
  if (!('broker' in log)) return undefined;
  const { remote } = call.runner().logs.broker(log.broker);
  const { stream, topic } = log.source;
  const isListed = (await unlessNotFound(() => call.catalog().view(stream, topic))) !== undefined;
  // Ignore a broker failure here: the check of the records reports it.
  const askBroker = async () => remote.isViewTopic?.(topic, false, call.trace.disconnected);
  const isView = isListed || (await oncePerSample(call, ['view', log], askBroker).catch(asRefusal));
  if (isView !== true) return undefined;
  const whose = isListed ? 'a view' : "a view that this catalog doesn't have";
  const fact = `${topic} is the empty topic of ${whose}, so a filter on it gets no records.`;
  return mistake('topic_is_view', `${fact} Name the topic that has the records, which is that view's base.`);
}
