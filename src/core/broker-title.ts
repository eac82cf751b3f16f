/** The name of a broker in messages to the user. */

/** The names that Winnow gives a broker itself: the one behind the proxy, and that of an address on a command line. */
const TITLES: ReadonlyMap<string, string> = new Map([
  ['kafka', 'Kafka'],
  ['iggy', 'Iggy'],
]);

/** Starts a sentence: "Broker eu" for a name from the configuration, and "Kafka" for one that the user never chose. */
export function brokerTitle(name: string): string {
  return TITLES.get(name) ?? `Broker ${name}`;
}
