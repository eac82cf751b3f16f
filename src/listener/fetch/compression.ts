/** Chooses how a client's filtered batches may be compressed (docs/contract/kafka-fetches.md). */
import type { ListenerSettings } from '../../config/listener-settings.js';
import type { Compression } from '../../scan/fetch/fetch-task.js';
import type { FetchCall } from '../exchange.js';
import { libraryOf } from '../libraries.js';

/** A program that reads only plain batches of a view must not fail once more records match. */
export function compressionFor(
  { software }: FetchCall,
  { compression }: Pick<ListenerSettings, 'compression'>,
): Compression {
  return compression === 'auto' && !libraryOf(software).hasEveryCodec ? 'auto_gzip' : compression;
}
