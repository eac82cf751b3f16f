/** What the declarations of Kafka's messages share. `messages.ts` explains their conventions. */
import { REPLY_ITEMS_MAX, REQUEST_ITEMS_MAX } from '../../../core/limits/broker-limits.js';
import { type Api, type ApiName, APIS } from './apis.js';
import { int16, int32, list, Message, rest, string, struct, uuid } from './fields.js';
import type { MessageField, MessageFields, Struct } from './fields.js';

/** The messages of one API. */
export interface Messages<Request, Reply> {
  readonly api: Api;
  readonly request: Message<Request>;
  readonly reply: Message<Reply>;
}

export function api<Request extends MessageFields, Reply extends MessageFields>(
  name: ApiName,
  { request, reply }: { request: Request; reply: Reply },
): Messages<Struct<Request>, Struct<Reply>> {
  return {
    api: APIS[name],
    request: new Message(struct(request), APIS[name].flexibleFrom, REQUEST_ITEMS_MAX),
    reply: new Message(struct(reply), APIS[name].flexibleFrom, REPLY_ITEMS_MAX),
  };
}

export const UNREAD = { rest: rest() };
export const ADDRESS = { nodeId: int32(), host: string(), port: int32() };
export const OUTCOME = { error: int16(), errorMessage: string('0+', null) };

/** Topics with their partitions. Later versions have a topic's id in place of its name. */
export function topics<Partition>(partition: MessageField<Partition>, idsFrom = Infinity, versions = '0+') {
  const topic = {
    name: string(idsFrom === 0 ? 'none' : `0-${idsFrom - 1}`),
    id: uuid(`${idsFrom}+`),
    partitions: list(partition),
  };
  return list(struct(topic), versions);
}
