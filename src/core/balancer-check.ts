/** Reads what config/deploy/haproxy/replicas.cfg tells a replica in each health check. */

/** What the shipped HAProxy files say in each health check. */
export interface BalancerCheck {
  /** Our number among the `replicas`. We are the first replica of the brokers whose number leaves this remainder. */
  readonly replica: number;
  readonly replicas: number;
  /** How many replicas get new connections, and whether we do. */
  readonly ready: number;
  readonly isChosen: boolean;
}

/** What `/readyz` needs of the Kafka listener. */
export interface Balanced {
  readonly isLeaving: boolean;
  noteCheck(address: string, check: BalancerCheck): void;
}

/** HAProxy's own header, as in `UP 2/3; address=192.0.2.11; port=; name=winnow-checks/replica-1; node=one`. */
const STATE = /^(UP|NOLB|DOWN)\b.*; name=winnow-checks\/replica-(\d{1,4});/;

/** The ready replicas and all of them, as in `2/3`. */
const COUNTS = /^(\d{1,4})\/(\d{1,4})$/;

/** Returns undefined for any other request. */
export function readBalancerCheck(headers: Readonly<Record<string, unknown>>): BalancerCheck | undefined {
  // A check names no host. What an ingress or a sidecar passes on does, and comes from an address that clients share.
  if (headers['host'] !== undefined) return undefined;
  const state = STATE.exec(String(headers['x-haproxy-server-state']));
  const counts = COUNTS.exec(String(headers['winnow-replicas']));
  if (state === null || counts === null) return undefined;
  const [replica, ready, replicas] = [Number(state[2]), Number(counts[1]), Number(counts[2])];
  return replica < replicas ? { replica, replicas, ready, isChosen: state[1] === 'UP' } : undefined;
}
