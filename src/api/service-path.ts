/** How a command names what a service reads: `SOURCE/TOPIC`, or `SOURCE/STREAM/TOPIC` if the source has streams. */

interface NamedSource {
  readonly kind: string;
  readonly name: string;
}

/** A store that has the name of a broker is `store:NAME`. */
export function sourceWord({ kind, name }: NamedSource, all: readonly NamedSource[]): string {
  return kind === 'store' && all.some((other) => other.kind !== kind && other.name === name) ? `store:${name}` : name;
}

/** Kafka has no streams, so its topics are all in one that has the source's name. */
export function namesStreams({ name }: NamedSource, topics: readonly { readonly stream: string }[]): boolean {
  return topics.some(({ stream }) => stream !== name);
}

/** Writes a stream's or a topic's name as a path takes it. */
export function pathPart(name: string): string {
  return name.replaceAll(/[%/?@]/g, encodeURIComponent);
}
