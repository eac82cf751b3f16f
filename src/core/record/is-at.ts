/** True if `wanted` stands in `bytes` at `start`. For a short name, this loop is faster than a native comparison. */
export function isAt(wanted: Uint8Array, bytes: Uint8Array, start: number): boolean {
  for (let at = 0; at < wanted.length; at++) if (wanted[at] !== bytes[start + at]) return false;
  return true;
}
