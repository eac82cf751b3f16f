/**
 * Decides whether a load balancer should send clients to this replica (docs/operating/deploy.md "Health checks").
 *
 * A catalog outage doesn't make a replica unready: all replicas may share the outage, and they can still serve what
 * needs no catalog. But if `catalog.grace` is set, the replica becomes unready once the outage has lasted that long.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Catalog } from '../catalog/catalog.js';
import type { Clock } from '../../core/clock.js';
import { Refusal } from '../../core/error-codes.js';
import { CLUSTER_METADATA } from '../../connectors/kafka/client/requests.js';
import type { KafkaSide } from './app-options.js';

/** How long a check's result is cached. `/readyz` needs no key, so this bounds the load on broker and catalog. */
const ANSWER_AGE_MS_MAX = 1_000;

/** How long a request waits for a new result before it uses the last one, in ms. Kubernetes waits for 1 s. */
const WAIT_MS_MAX = 500;

/** A check that is pending for this long has failed, in ms. A distant broker with TLS and a login takes under 1 s. */
const CHECK_MS_MAX = 3_000;

type BrokerSide = Pick<KafkaSide, 'cluster' | 'settings' | 'grace'>;

/** Returns why the replica isn't ready, or undefined if it is. */
type ReadinessCheck = () => Promise<string | undefined>;

/** `isRunning` is true if the workers are up and have run a task, and the service isn't shutting down. */
export function readinessOf(
  isRunning: () => boolean,
  catalog: Pick<Catalog, 'position'> | undefined,
  kafka: BrokerSide | undefined,
  clock: Clock,
): ReadinessCheck {
  const checks: ReadinessCheck[] = [];
  if (catalog !== undefined)
    checks.push(cachedCheck(clock, () => catalog.position().then(() => undefined, lastingFault)));
  const grace = kafka?.grace;
  if (grace !== undefined) checks.push(async () => (grace.isOver ? grace.trouble : undefined));
  if (kafka?.settings.ready_needs_broker)
    checks.push(cachedCheck(clock, () => brokerFault(kafka), "Broker kafka.broker doesn't answer."));
  return async () => {
    const faults = isRunning() ? await Promise.all(checks.map((check) => check())) : [];
    if (isRunning()) return faults.find((fault) => fault !== undefined);
    return 'The service is not ready for scans. It is starting, shutting down or has no running workers.';
  };
}

/** Caches a check, and lets concurrent requests share one run of it. `timeoutFault` is the result if it doesn't answer. */
function cachedCheck(clock: Clock, runCheck: ReadinessCheck, timeoutFault?: string): ReadinessCheck {
  let last = { fault: timeoutFault, atMs: -Infinity };
  let open: { readonly answered: Promise<void>; readonly sinceMs: number } | undefined;
  const renew = async (): Promise<void> => {
    last = { fault: await runCheck(), atMs: clock.nowMs() };
    open = undefined;
  };
  return async () => {
    if (clock.nowMs() - last.atMs >= ANSWER_AGE_MS_MAX) open ??= { answered: renew(), sinceMs: clock.nowMs() };
    if (open !== undefined) await Promise.race([open.answered, pause(WAIT_MS_MAX, undefined, { ref: false })]);
    return open !== undefined && clock.nowMs() - open.sinceMs >= CHECK_MS_MAX ? timeoutFault : last.fault;
  };
}

/** Returns a message only for a permanent catalog error, which means that a later release has migrated the catalog. */
function lastingFault(thrown: unknown): string | undefined {
  return thrown instanceof Refusal && thrown.problem.retryable === false ? thrown.problem.detail : undefined;
}

/** One broker is enough. The request has its own connection, so it never waits behind a slow request. */
async function brokerFault({ cluster }: BrokerSide): Promise<string | undefined> {
  try {
    await cluster.send(undefined, CLUSTER_METADATA, 'readiness');
    return undefined;
  } catch (thrown) {
    return `Broker ${cluster.name} ${(thrown as Error).message}.`;
  }
}
