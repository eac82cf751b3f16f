/** Asks a broker for the `consumer_byte_rate` of Winnow's own client. That takes DescribeConfigs on the cluster. */
import type { BrokerSettings } from '../../../config/broker-url.js';
import { DESCRIBE_CLIENT_QUOTAS } from '../protocol/admin-messages.js';
import { CLIENT_ID } from './connection.js';
import { type SendRequest, withVersions } from './requests.js';

const QUOTAS = withVersions(DESCRIBE_CLIENT_QUOTAS, 0, 1);
const [MATCH_NAME, MATCH_DEFAULT] = [0, 1];

/** A user or client id in a quota's entity. Null means the default one, and undefined that the entity has none. */
type EntityName = string | null | undefined;

/** Returns bytes per second, Infinity if there is no quota, or undefined if unknown. Throws a `BrokerFault`. */
export async function fetchOwnQuota(settings: BrokerSettings, send: SendRequest): Promise<number | undefined> {
  const ownUser = userOf(settings);
  if (ownUser === undefined) return undefined;
  // This is the order in which a broker looks for the quota that applies.
  const entities = [ownUser, null, undefined].flatMap((user) =>
    [settings.clientId ?? CLIENT_ID, null, undefined].map((id) => [...match('user', user), ...match('client-id', id)]),
  );
  const replies = entities
    .filter(({ length }) => length > 0)
    .map((components) => send(QUOTAS.createRequest({ components, isStrict: true }, (reply) => reply)));
  for (const { error, entries } of await Promise.all(replies)) {
    if (error !== 0) return undefined;
    const rate = entries?.[0]?.values.find(({ key }) => key === 'consumer_byte_rate');
    if (rate !== undefined) return new Float64Array(BigInt64Array.of(rate.floatBits).buffer)[0];
  }
  return Infinity;
}

/** Returns our principal's name. Undefined for a certificate or token, which the broker maps to a name by its rules. */
function userOf({ login, tls }: BrokerSettings): string | undefined {
  if (login === undefined) return tls === undefined ? 'ANONYMOUS' : undefined;
  return 'password' in login ? login.user : undefined;
}

function match(type: string, name: EntityName): { type: string; matchType: number; name: string | null }[] {
  return name === undefined ? [] : [{ type, matchType: name === null ? MATCH_DEFAULT : MATCH_NAME, name }];
}
