/**
 * Turns repeated map-entry messages back into maps. A schema registry serves `map<string, string> tags` as `repeated
 * TagsEntry tags`. `cel` reads that as a map. The other filter languages keep the list, for backward compatibility.
 */
import type { ProtobufField, ProtobufMessage, ProtobufSchema } from './message.js';

/** Caches the last result for each schema, because decoders call `withMaps` for every payload. */
const known = new WeakMap<ProtobufSchema, { readonly key: string; readonly result: ProtobufSchema }>();

/**
 * Fields with a name in `entryLists` stay lists, because a filter reads them as such. With `tags.key` or `tags.value`
 * there, `tags` stays a list unless the map's values have a field of that name. With `stock[]` there, the filter
 * only indexes `stock` by a number, which is a key if the map's keys are integers.
 */
export function withMaps(schema: ProtobufSchema, entryLists: readonly string[] = []): ProtobufSchema {
  const key = entryLists.join();
  if (known.get(schema)?.key !== key) {
    const readsEntry = (name: string, entry: ProtobufMessage): boolean => {
      const ofValues = entry.byNumber.get(2)!.message?.fields.map((field) => field.name) ?? [];
      return ['key', 'value'].some((part) => entryLists.includes(`${name}.${part}`) && !ofValues.includes(part));
    };
    const isWrittenMap = ({ name, shape, message }: ProtobufField): boolean =>
      shape === 'repeated' &&
      message?.isWrittenEntry === true &&
      (!entryLists.includes(name) ||
        (entryLists.includes(`${name}[]`) && message.byNumber.get(1)!.type !== 'string')) &&
      !readsEntry(name, message);
    known.set(schema, { key, result: { ...schema, root: rootWithMaps(schema.root, isWrittenMap) } });
  }
  return known.get(schema)!.result;
}

/** Messages refer to each other in cycles and long chains, so all copies are made before any is filled. */
function rootWithMaps(root: ProtobufMessage, isWrittenMap: (field: ProtobufField) => boolean): ProtobufMessage {
  const messages = new Set([root]);
  for (const { fields } of messages) for (const { message } of fields) if (message !== null) messages.add(message);
  if (![...messages].some(({ fields }) => fields.some(isWrittenMap))) return root;
  const emptyCopy = (message: ProtobufMessage) => ({
    ...message,
    fields: [] as ProtobufField[],
    byNumber: new Map<number, ProtobufField>(),
  });
  const copies = new Map(Array.from(messages, (message) => [message, emptyCopy(message)]));
  const fill = (copy: ReturnType<typeof emptyCopy>, fields: readonly ProtobufField[]): ProtobufMessage => {
    for (const field of fields) copy.byNumber.set(field.number, copy.fields[copy.fields.push(copyOf(field)) - 1]!);
    return copy;
  };
  const copyOf = (field: ProtobufField): ProtobufField => {
    const { message } = field;
    if (message === null) return field;
    if (!isWrittenMap(field)) return { ...field, message: copies.get(message)! };
    // Another field may hold the same type as an ordinary message, so the map gets its own.
    const parts = message.fields.map((part) => ({ ...part, presence: 'implicit' as const }));
    return { ...field, shape: 'map', message: fill({ ...emptyCopy(message), isMapEntry: true }, parts) };
  };
  for (const [message, copy] of copies) fill(copy, message.fields);
  return copies.get(root)!;
}
