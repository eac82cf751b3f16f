/** The schemes of the brokers that Winnow reads over the network. */
import { BROKER_URL_FORM, type BrokerSettings, readBrokerUrl } from './broker-url.js';
import { type IggySettings, readIggyUrl } from './iggy-url.js';
import type { SettingFault } from './setting.js';

export type RemoteSettings = BrokerSettings | IggySettings;

const SCHEMES = [
  { name: 'kafka', read: readBrokerUrl, hasStreams: false, example: 'localhost:9092/orders' },
  { name: 'iggy', read: readIggyUrl, hasStreams: true, example: 'USER:PASSWORD@localhost/shop/orders' },
] as const;

/** Returns undefined if the text is no broker's URL. `iggy+tcp://` counts, so that it isn't taken for a file's name. */
export function schemeOf(text: string): (typeof SCHEMES)[number] | undefined {
  return SCHEMES.find(({ name }) => new RegExp(`^${name}(s|\\+[a-z]+)?://`).test(text));
}

/** An error names the invalid part without quoting it. */
export function readRemoteUrl(url: string): RemoteSettings | SettingFault {
  return schemeOf(url)?.read(url) ?? { fault: `expected ${BROKER_URL_FORM}, or iggy://USER:PASSWORD@HOST:PORT` };
}

/**
 * True for Iggy, which groups topics into streams. For Kafka, all topics count as one stream that has the broker's
 * name, which is the form that the Kafka proxy needs.
 */
export function hasStreams(settings: RemoteSettings): settings is IggySettings {
  return 'address' in settings;
}
