/** Writes what a consumer needs to read a view or a group, with names quoted for each language. */
import { commandText, shellWord } from '../../core/shell-word.js';
import type { ShownPlace } from '../parts/place.js';
import { escapeOf } from '../records/hidden.js';

interface KafkaReading {
  readonly address: string;
  readonly tls: boolean;
  readonly topic: string;
  /** Undefined for a view, which any group can read. */
  readonly group: string | undefined;
}

export function propertyLines({ address, tls, topic, group }: KafkaReading): string {
  // The listener tells the group of a fetch by its client id, and most libraries have the same one in every program.
  const ids =
    group === undefined
      ? ['group.id=my-app']
      : [`group.id=${propertyValue(group)}`, `client.id=${propertyValue(group)}`];
  const first = [`# Subscribe to the topic ${propertyValue(topic)}`, `bootstrap.servers=${address}`];
  return [...first, ...(tls ? ['security.protocol=SSL'] : []), ...ids, 'auto.offset.reset=earliest'].join('\n');
}

export function kcatLine({ address, tls, topic, group }: KafkaReading): string {
  const start = `kcat -b ${shellWord(address)}${tls ? ' -X security.protocol=SSL' : ''}`;
  if (group === undefined) return `${start} -C -t ${shellWord(topic)}`;
  const member = `-G ${shellWord(group)} -X ${shellWord(`client.id=kcat-${group}`)} -X auto.offset.reset=earliest`;
  return commandText(`${start} ${member}`, [topic]);
}

interface ClientReading {
  readonly address: string;
  readonly needsKey: boolean;
  readonly place: ShownPlace;
  readonly group: string;
  readonly generation: string;
}

export function clientLines({ address, needsKey, place, group, generation }: ClientReading): string {
  const quoted = JSON.stringify;
  const source = `${place.kind}: ${quoted(place.name)}${generation && `, generation: ${quoted(generation)}`}`;
  return `import { Winnow } from "winnow/client";

const winnow = new Winnow({ address: ${quoted(address)}${needsKey ? ', token: process.env.WINNOW_TOKEN' : ''} });
const topic = winnow.stream(${quoted(place.stream)}).topic(${quoted(place.topic)}, { ${source} });
for await (const record of topic.consumerGroup(${quoted(group)}).consumer()) {
  console.log(record.offset, new TextDecoder().decode(record.payload));
}`;
}

/** Java reads such a file as Latin-1, takes a backslash as an escape, and drops the spaces in front of a value. */
function propertyValue(value: string): string {
  return value.replace(/^ |[^ -~]|\\/g, escapeOf);
}
