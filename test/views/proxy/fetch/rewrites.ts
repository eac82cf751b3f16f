/** Reads each message of a fetch and writes it again, as the proxy does when it has nothing to filter. */
import * as fetches from '../../../../src/views/proxy/fetch-messages.js';

export const REWRITES: Record<string, (body: Buffer, version: number) => Uint8Array[]> = {
  FetchRequest: (body, version) => [fetches.writeFetchRequest(fetches.readFetchRequest(body, version), version)],
  FetchResponse(body, version) {
    const reply = fetches.readFetchReply(body, version);
    const topics = reply.topics.map(({ name, id, partitions }) => ({ name, id, partitions }));
    return fetches.writeFetchReply({ ...reply, topics }, version);
  },
  ShareFetchRequest(body, version) {
    const request = fetches.readShareRequest(body, version);
    return [fetches.writeShareRequest(request, request.partitions, request.dropped, version)];
  },
  ShareFetchResponse(body, version) {
    const reply = fetches.readShareReply(body, version);
    return fetches.writeShareReply(reply, reply.partitions, version);
  },
};
