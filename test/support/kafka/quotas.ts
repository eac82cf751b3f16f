/** Sets `consumer_byte_rate` at a real broker. */
import { readAddress } from '../../../src/config/broker-url.js';
import { BrokerConnection } from '../../../src/connectors/kafka/client/connection.js';
import { withVersions } from '../../../src/connectors/kafka/client/requests.js';
import { api, OUTCOME } from '../../../src/connectors/kafka/protocol/declare.js';
import { boolean, int32, int64, list, string, struct } from '../../../src/connectors/kafka/protocol/fields.js';

const ENTITY = list(struct({ type: string(), name: string('0+', null) }));
const CHANGES = list(struct({ key: string(), floatBits: int64(), removes: boolean() }));
const ALTER_QUOTAS = api('AlterClientQuotas', {
  request: { entries: list(struct({ entity: ENTITY, changes: CHANGES })), isTrial: boolean() },
  reply: { throttleMs: int32(), entries: list(struct({ ...OUTCOME, entity: ENTITY })) },
});

/** Null stands for the default. */
export type QuotaEntity = Partial<Record<'user' | 'client-id', string | null>>;

/** `address` must need no login. The broker applies the quota a moment later. */
export async function setQuota(address: string, who: QuotaEntity, bytesPerSecond: number): Promise<void> {
  const entity = Object.entries(who).map(([type, name]) => ({ type, name }));
  const floatBits = new BigInt64Array(Float64Array.of(bytesPerSecond).buffer)[0]!;
  const fields = { entries: [{ entity, changes: [{ key: 'consumer_byte_rate', floatBits }] }] };
  const request = withVersions(ALTER_QUOTAS, 0, 1).createRequest(fields, ({ entries }) => entries[0]!);
  const connection = await BrokerConnection.open(readAddress(address)!, { tls: undefined, login: undefined });
  const { error, errorMessage } = await connection.send(request).finally(() => connection.close());
  if (error !== 0) throw new Error(`The broker refused a quota with error ${error}: ${errorMessage}`);
}
