/**
 * Parses a store in the configuration: a folder, optionally preceded by its layout.
 *
 *     /var/lib/broker                     the layout is detected from the contents
 *     kafka /var/lib/kafka/data           Kafka's layout, even if the folder is empty
 *     kafka:shop /var/lib/kafka/data      the same, with its topics in the stream `shop`
 *
 * The value is a single string, so that it also works in an environment variable. It is unambiguous, because an
 * absolute path never starts with a layout name.
 */
import { isAbsolute } from 'node:path';
import { STORE_LAYOUTS, type StoreRoot } from '../core/store-root.js';
import { unlessThrown } from '../core/unless-thrown.js';
import { absolutePath, type SettingFault, shown } from './setting.js';

const STORE_ROOT_FORM =
  'an absolute folder, optionally preceded by "kafka", "kafka:STREAM", "iggy" or "winnow" and a space';

const LAYOUT_AND_FOLDER = /^([a-z]+)(?::(\S+))? (.+)$/s;

export function readStoreRoot(value: unknown): StoreRoot | SettingFault {
  return parseStoreRoot(value) ?? { fault: `expected ${STORE_ROOT_FORM}, given ${shown(value)}` };
}

/**
 * Makes the store's folder absolute. A lower-case first word before a space is always taken as a layout, even a
 * misspelt one. So a relative folder with a space must be written as `./my logs`.
 */
export function anchorStore(text: string, base: string): string {
  const folder = LAYOUT_AND_FOLDER.exec(text)?.[3] ?? text;
  return text.slice(0, text.length - folder.length) + absolutePath(folder, base);
}

function parseStoreRoot(value: unknown): StoreRoot | undefined {
  if (typeof value !== 'string') return undefined;
  if (isAbsolute(value)) return { folder: value };
  const [, word, streamText, folder = ''] = LAYOUT_AND_FOLDER.exec(value) ?? [];
  const layout = STORE_LAYOUTS.find((one) => one === word);
  if (layout === undefined || !isAbsolute(folder)) return undefined;
  if (streamText === undefined) return { folder, layout };
  const stream = readStreamName(streamText);
  return layout === 'kafka' && stream !== undefined ? { folder, layout, stream } : undefined;
}

/** Decodes a percent-encoded stream name. Accepts only names that are valid in a request. */
function readStreamName(text: string): string | undefined {
  const name = unlessThrown(() => decodeURIComponent(text));
  return name === undefined || Buffer.byteLength(name) > 255 || /^\.\.?$|[/\\\0]/.test(name) ? undefined : name;
}
