/** Says in the start-up log which rules for clients the proxy can't check (docs/guides/kafka-listener.md "Security"). */
import type { ListenerSettings } from '../../config/listener-settings.js';
import { withoutAclsText } from './host-acls.js';

export async function logProxyRights(
  { broker }: Pick<ListenerSettings, 'broker'>,
  _connection: object,
  log: { info(fields: object, message: string): void },
): Promise<void> {
  const withoutAcls = withoutAclsText(broker);
  if (withoutAcls !== undefined) log.info({}, withoutAcls);
}
