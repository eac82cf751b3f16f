/** The route that tells `winnow kafka check` about the proxy (docs/guides/kafka-listener.md). */
import { refuse } from '../../../core/error-codes.js';
import { type KafkaSummary, KafkaSummarySchema } from '../../../api/capabilities.js';
import { route } from '../../../server/http/route.js';

/**
 * The most source topics listed as fetched with clients' own logins. Enough to show where broker load could be saved.
 */
const CLIENT_READS_MAX = 64;

export const KAFKA_ROUTE = route({
  id: 'getKafkaListener',
  method: 'GET',
  url: '/v1/kafka',
  label: 'kafka',
  access: ['filter:read'],
  summary: "Get the Kafka proxy's address, how it fetches, and the clients that wait for their group or view",
  reply: {
    description: 'The listener of the replica that answers.',
    schema: KafkaSummarySchema,
    example: {
      address: '127.0.0.1:9192',
      tls: false,
      stream: 'kafka',
      require_filter: false,
      clients: [],
      unknown_readers: [],
      lost_view_readers: [],
      fetch_once: true,
      is_strict: false,
      has_private_bases: false,
      refused_clients: [],
      missing_acls: [],
      bytes_spared: 0,
      client_reads: [],
    },
  },
  handle: async ({ kafka, config, trace }): Promise<KafkaSummary> => {
    // The reply names clients of any topic.
    trace.permit(['filter:read'], undefined);
    if (kafka === undefined)
      return refuse('unsupported', 'This service has no Kafka listener. Start it with winnow serve --kafka HOST:PORT.');
    const { tls, server_names, stream, require_filter, clients, fetch_once, private_bases } = kafka.settings;
    const bases = kafka.proxyState.baseReads.list();
    return {
      address: kafka.address(),
      tls: tls !== undefined,
      ...(server_names !== '' && { server_names }),
      stream,
      require_filter,
      clients: Array.from(clients, ([client_id, filter]) => ({ client_id, ...(filter !== null && { filter }) })),
      unknown_readers: kafka.proxyState.unknownReaders.list(),
      lost_view_readers: kafka.proxyState.lostViewReaders.list(),
      fetch_once,
      is_strict: config.views.strict,
      has_private_bases: private_bases.length > 0,
      refused_clients: kafka.refusedClients(),
      missing_acls: kafka.missingAcls(),
      bytes_spared: bases.reduce((sum, { bytesSpared }) => sum + bytesSpared, 0),
      client_reads: bases
        .flatMap(({ topic, clientReaders }) => (clientReaders.length > 0 ? { topic, readers: [...clientReaders] } : []))
        .sort((a, b) => b.readers.length - a.readers.length || (a.topic < b.topic ? -1 : 1))
        .slice(0, CLIENT_READS_MAX),
    };
  },
});
