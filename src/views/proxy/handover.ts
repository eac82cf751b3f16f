/**
 * Moves client connections to other Winnow replicas, a few at a time (docs/operating/replicas.md, "Restarts and
 * upgrades"). Moving a connection means closing it: the client reconnects, and the load balancer picks the replica. If
 * all moved at once, the handshakes and logins would take longer than a consumer group's session timeout.
 *
 * A connection is due to move when this replica stops, when the replica that normally serves its broker is back, or
 * when it reaches `kafka.connection_age`.
 *
 * Invariants:
 * - If a client's filter depends on its consumer group, its due connections all move at once, without queuing. Split
 *   over two replicas, the client would stall, or be mistaken for another program with the same client id.
 * - Anyone can send a health check, so a check affects only the connections that come from the same address.
 */
import type { KafkaProxySettings } from '../../config/kafka-proxy-settings.js';
import type { BalancerCheck, Balanced } from '../../core/balancer-check.js';
import type { Clock } from '../../core/clock.js';

/** Connections move in steps that are this far apart, in ms. */
const STEP_MS = 250;

/**
 * The minimum number of connections moved per step. librdkafka opens up to three connections for each that it loses,
 * and each costs us and the broker about 20 ms of CPU time. So this rate takes up to half a core on both sides.
 */
const STEP_CONNECTIONS_MIN = 2;

/** This many connections can all reconnect within a second, so they aren't worth delaying a shutdown. */
const FEW_CONNECTIONS = 20;

/** The time for a balancer to notice a replica that stops or has just started, in ms: a few checks, a second apart. */
const NOTICE_MS = 5_000;

export interface Movable {
  readonly needsOneReplica: boolean;
  /**
   * True if the connection may be closed at `kafka.connection_age`: a Fetch has been answered, and a disconnect can't
   * lose a write, rebalance a group or hang the client.
   */
  readonly mayAge: boolean;
  drain(): void;
}

/** An address that connections come from. */
interface Peer {
  /** Maps each connection to its broker's number (node id or proxy port). Oldest connection first. */
  readonly connections: Map<Movable, number>;
  check?: BalancerCheck;
}

type Settings = Pick<KafkaProxySettings, 'handover_time' | 'behind_balancer' | 'connection_age'>;

export class Handover implements Balanced {
  readonly #settings: Settings;
  readonly #clock: Clock;
  readonly #peers = new Map<string, Peer>();
  /** The connections that are waiting to be moved. The last one moves at `#endMs`, or sooner. */
  readonly #due = new Set<Movable>();
  readonly #drained = new WeakSet<Movable>();
  #endMs = 0;
  #steps: NodeJS.Timeout | undefined;
  #isLeaving = false;

  constructor(settings: Settings, clock: Clock) {
    this.#settings = settings;
    this.#clock = clock;
  }

  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  /** Returns the function to call once the connection has ended. */
  add(connection: Movable, address: string, brokerNumber: number): () => void {
    const peer: Peer = this.#peers.get(address) ?? { connections: new Map() };
    this.#peers.set(address, peer);
    peer.connections.set(connection, brokerNumber);
    const aging = this.#age(connection);
    return () => {
      clearInterval(aging);
      this.#due.delete(connection);
      peer.connections.delete(connection);
      if (peer.connections.size === 0) this.#peers.delete(address);
    };
  }

  /** Records a health check. If another replica is back, moves the connections that we serve only as a standby. */
  noteCheck(address: string, check: BalancerCheck): void {
    const peer = this.#peers.get(address);
    if (peer === undefined) return;
    // React only when the number of ready replicas rises. Otherwise a balancer that routes by other rules would make us
    // close connections forever.
    const isBack = check.ready > (peer.check?.ready ?? Infinity);
    peer.check = check;
    if (!isBack || this.#isLeaving) return;
    for (const [connection, brokerNumber] of peer.connections)
      if (brokerNumber % check.replicas !== check.replica) this.#due.add(connection);
    this.#moveWithin(this.#settings.handover_time);
  }

  /**
   * At shutdown, moves the connections that another replica can take, within `kafka.handover_time`. The caller closes
   * the rest.
   */
  async leave(): Promise<void> {
    const { handover_time: timeMs, behind_balancer: isBalanced } = this.#settings;
    this.#isLeaving = true;
    this.#stopSteps();
    this.#endMs = this.#clock.nowMs() + timeMs;
    const noticedAtMs = this.#clock.nowMs() + Math.min(NOTICE_MS, timeMs / 2);
    while (this.#clock.nowMs() < this.#endMs) {
      const isNoticeOver = this.#clock.nowMs() >= noticedAtMs;
      let left = 0;
      this.#due.clear();
      for (const { connections, check } of this.#peers.values()) {
        const isOpen = check === undefined ? isBalanced && isNoticeOver : !check.isChosen && check.ready > 0;
        const mayOpen = !isNoticeOver && (check === undefined ? isBalanced : check.replicas > 1);
        if (!isOpen && !mayOpen) continue;
        left += connections.size;
        for (const connection of connections.keys())
          if (isOpen || connection.needsOneReplica) this.#due.add(connection);
      }
      if (left <= FEW_CONNECTIONS) return;
      this.#step();
      await new Promise((resolve) => setTimeout(resolve, STEP_MS));
    }
  }

  /**
   * Starts the timer for `kafka.connection_age`, with jitter so that connections opened together don't move together.
   */
  #age(connection: Movable): NodeJS.Timeout | undefined {
    const { connection_age: meanMs, handover_time: timeMs } = this.#settings;
    if (meanMs === 0) return undefined;
    const onAge = (): void => {
      if (this.#isLeaving || !connection.mayAge || connection.needsOneReplica) return;
      this.#due.add(connection);
      this.#moveWithin(Math.min(timeMs, meanMs / 4));
    };
    return setInterval(onAge, meanMs * (0.5 + Math.random())).unref();
  }

  #moveWithin(timeMs: number): void {
    this.#endMs = Math.max(this.#endMs, this.#clock.nowMs() + timeMs);
    this.#steps ??= setInterval(() => {
      this.#step();
      if (this.#due.size === 0) this.#stopSteps();
    }, STEP_MS).unref();
  }

  #stopSteps(): void {
    clearInterval(this.#steps);
    this.#steps = undefined;
  }

  #step(): void {
    const steps = Math.max(1, (this.#endMs - this.#clock.nowMs()) / STEP_MS);
    let turns = Math.max(STEP_CONNECTIONS_MIN, Math.floor(this.#due.size / steps));
    for (const connection of this.#due) {
      if (turns <= 0 && !connection.needsOneReplica) continue;
      this.#due.delete(connection);
      // A draining connection can stay open for a reply, as to a JoinGroup. Don't count it again in every step.
      if (this.#drained.has(connection)) continue;
      this.#drained.add(connection);
      turns -= 1;
      connection.drain();
    }
  }
}
