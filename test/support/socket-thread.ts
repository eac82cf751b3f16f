/** Gives the proxies of a test file a socket thread, as a service would. The file fails if that thread dies. */
import { beforeAll, expect } from 'vitest';
import { SocketThreads } from '../../src/connectors/remote/socket-threads.js';

export function useSocketThread(): void {
  beforeAll(() => {
    const faults: Error[] = [];
    const threads = new SocketThreads({ workers: 1, onLost: (fault) => faults.push(fault) });
    return () => {
      threads.close();
      expect(faults).toEqual([]);
    };
  });
}
