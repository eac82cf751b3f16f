/** How a command names what a service reads: `SOURCE/TOPIC`, or `SOURCE/STREAM/TOPIC` if the source has streams. */

interface NamedSource {
  readonly kind: string;
  readonly name: string;
}

/** Returns the SOURCE part of a path. A store that has the same name as a broker is written `store:NAME`. */
export function sourceWord({ kind, name }: NamedSource, all: readonly NamedSource[]): string {
  return kind === 'store' && all.some((other) => other.kind !== kind && other.name === name) ? `store:${name}` : name;
}

/** True if paths need a STREAM part. Kafka has no streams: its topics are all in one that has the source's name. */
export function namesStreams({ name }: NamedSource, topics: readonly { readonly stream: string }[]): boolean {
  return topics.some(({ stream }) => stream !== name);
}

/** Escapes the name of a stream or topic for use in a path. */
export function pathPart(name: string): string {
  return name.replaceAll(/[%/?@]/g, encodeURIComponent);
}
