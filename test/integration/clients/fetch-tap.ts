/** Records what clients ask for in their fetches, and the batches that they get. */
import { readFetchReply, readFetchRequest } from '../../../src/views/proxy/fetch-messages.js';
import { readRequest, replyBody, type Request } from '../../../src/views/proxy/request.js';
import { onMessages } from '../../views/proxy/relay/stage.js';
import type { Tap } from '../proxy/balancer.js';

/** One partition of a reply. */
export interface TappedFetch {
  /** The topic's name or id, as the version of the Fetch has it. */
  readonly topic: string;
  readonly partition: number;
  readonly isCommitted: boolean;
  readonly records: Uint8Array;
}

/** Adds each partition that has batches to `fetches`. */
export function tapFetches(fetches: TappedFetch[]): Tap {
  return (client, server) => {
    const requests = new Map<number, Request>();
    onMessages(client, (message) => {
      const request = readRequest(message);
      requests.set(request.correlationId, request);
    });
    onMessages(server, (message) => {
      const request = requests.get(message.readInt32BE())!;
      if (request.name !== 'Fetch') return;
      const { isCommitted } = readFetchRequest(request.body, request.version);
      for (const { topic, index, records } of readFetchReply(replyBody(request, message), request.version).partitions)
        if (records.length > 0) fetches.push({ topic, partition: index, isCommitted, records });
    });
  };
}
