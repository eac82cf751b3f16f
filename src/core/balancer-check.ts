/** Reads what config/deploy/haproxy/replicas.cfg tells a replica in each health check. */

/** What the shipped HAProxy files say in each health check. */
export interface BalancerCheck {
  /** This replica's number. It is the first choice for each broker with `broker number % replicas === replica`. */
  readonly replica: number;
  readonly replicas: number;
  /** How many replicas HAProxy sends new connections to, and whether this replica is one of them. */
  readonly ready: number;
  readonly isChosen: boolean;
}

/** What `/readyz` needs of the Kafka proxy. */
export interface Balanced {
  readonly isLeaving: boolean;
  noteCheck(address: string, check: BalancerCheck): void;
}

/** HAProxy's own header, as in `UP 2/3; address=192.0.2.11; port=; name=winnow-checks/replica-1; node=one`. */
const STATE = /^(UP|NOLB|DOWN)\b.*; name=winnow-checks\/replica-(\d{1,4});/;

/** The ready replicas and all of them, as in `2/3`. */
const COUNTS = /^(\d{1,4})\/(\d{1,4})$/;

/** Returns undefined unless the request is such a health check from HAProxy. */
export function readBalancerCheck(headers: Readonly<Record<string, unknown>>): BalancerCheck | undefined {
  // HAProxy's check has no Host header. A request forwarded by an ingress or sidecar has one, and is ignored because it
  // comes from an address that clients share.
  if (headers['host'] !== undefined) return undefined;
  const state = STATE.exec(String(headers['x-haproxy-server-state']));
  const counts = COUNTS.exec(String(headers['winnow-replicas']));
  if (state === null || counts === null) return undefined;
  const [replica, ready, replicas] = [Number(state[2]), Number(counts[1]), Number(counts[2])];
  return replica < replicas ? { replica, replicas, ready, isChosen: state[1] === 'UP' } : undefined;
}
