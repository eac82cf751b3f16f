/** Chooses how a client's filtered batches may be compressed (docs/contract/kafka-progress.md "Compression"). */
import type { KafkaProxySettings } from '../../../config/kafka-proxy-settings.js';
import type { Compression } from '../../tasks/fetch/fetch-task.js';
import type { FetchCall } from '../exchange.js';
import { libraryOf } from '../libraries.js';

const AUTO = { all: 'auto', gzip: 'auto_gzip', lz4: 'auto_lz4' } as const;

/** With `auto`, chooses by the client's library, because a view's consumer may not support the source topic's codec. */
export function compressionFor(
  { software }: FetchCall,
  { compression }: Pick<KafkaProxySettings, 'compression'>,
): Compression {
  return compression === 'auto' ? AUTO[libraryOf(software).codecs] : compression;
}
