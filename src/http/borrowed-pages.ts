/**
 * Gives borrowed pages back when their connection closes. Node drops the callbacks of some writes then, for example
 * those of a pipelined reply that still waits for its turn.
 */
import type { Socket } from 'node:net';

const borrowed = new WeakMap<Socket, Set<() => void>>();

/** Returns the function to call once the page is written. `giveBack` runs then or when the socket has closed. */
export function untilWritten(socket: Socket, giveBack: () => void): () => void {
  // A destroyed socket takes no new writes, so it never reads this page.
  if (socket.destroyed) {
    giveBack();
    return () => undefined;
  }
  const pages = borrowed.get(socket) ?? watch(socket);
  pages.add(giveBack);
  return () => {
    if (pages.delete(giveBack)) giveBack();
  };
}

function watch(socket: Socket): Set<() => void> {
  const pages = new Set<() => void>();
  borrowed.set(socket, pages);
  socket.once('close', () => {
    for (const giveBack of pages) giveBack();
    pages.clear();
  });
  return pages;
}
