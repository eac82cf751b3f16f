/** The two steps of a shutdown: sending callers to other replicas, and ending what still runs. */
import type { Server } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';
import type { HttpListener } from '../server/http/listen.js';
import type { KafkaProxy } from '../views/proxy/kafka-proxy.js';
import type { Runtime } from './runtime.js';

/** How often a closing service looks for connections that have become idle, in ms. */
const IDLE_CHECK_MS = 50;

/** Resolves when `http.drain_time` is over and the Kafka connections have moved. HTTP is served until then. */
export async function handOver(drainMs: number, graceMs: number, kafka: KafkaProxy | undefined): Promise<void> {
  if (drainMs === 0) return kafka?.handover.leave();
  // Close the remaining Kafka connections without waiting for HTTP: a client that needs one replica would stall.
  await Promise.all([pause(drainMs), kafka?.handover.leave().then(() => kafka.close(graceMs))]);
}

export async function stopService(
  server: Server,
  listener: HttpListener,
  { runner, pool }: Runtime,
  graceMs: number,
  kafka: KafkaProxy | undefined,
): Promise<void> {
  // Stop accepting connections, and tell the running scans to end.
  const drained = runner.drain();
  const closed = Promise.all([listener.close(), kafka?.close(graceMs)]);
  const idle = setInterval(() => server.closeIdleConnections(), IDLE_CHECK_MS);
  let grace: NodeJS.Timeout | undefined;
  const isOver = new Promise<void>((resolve) => {
    grace = setTimeout(resolve, graceMs);
  });
  await Promise.race([Promise.allSettled([drained, closed]), isOver]);
  clearTimeout(grace);
  // Closing the pool fails the tasks that still run, so each of their streams ends with an error frame.
  await pool.close();
  await drained;
  await new Promise((resolve) => setImmediate(resolve));
  server.closeAllConnections();
  await closed;
  clearInterval(idle);
}
