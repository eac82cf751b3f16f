/**
 * Remembers which keys of a decoded map were integers or booleans. A decoder stores such a key as its text, so `m["7"]`
 * finds the key 7. But `m[7]` must not find a key that was the string "7".
 */

const typedKeys = new WeakMap<object, Set<string> | 'all'>();

export function markAllKeysTyped(map: Map<string, unknown>): void {
  typedKeys.set(map, 'all');
}

/** If a key is repeated, its last type counts. */
export function markKey(map: Map<string, unknown>, key: string, isTyped: boolean): void {
  const keys = typedKeys.get(map) as Set<string> | undefined;
  if (!isTyped) keys?.delete(key);
  else if (keys === undefined) typedKeys.set(map, new Set([key]));
  else keys.add(key);
}

export function hasTypedKey(map: Map<string, unknown>, key: string): boolean {
  const keys = typedKeys.get(map);
  return keys === 'all' ? map.has(key) : keys?.has(key) === true;
}
