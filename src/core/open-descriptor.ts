/** Opens a file for a `using` declaration, which Node's synchronous API doesn't offer. */
import { closeSync, openSync } from 'node:fs';

export function openDescriptor(path: string, flags: string | number, mode?: number): { fd: number } & Disposable {
  const fd = openSync(path, flags, mode);
  return { fd, [Symbol.dispose]: () => closeSync(fd) };
}
