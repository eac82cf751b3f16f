/**
 * Moves connections to other replicas a few at a time (docs/operating/replicas.md, "Restarts and upgrades"). To move one
 * is to close it: the client connects again, and the balancer picks the replica. All at once, the handshakes and logins
 * would take longer than a group's session.
 *
 * A connection is due when this replica stops, when its own replica is back, or at `kafka.connection_age`.
 *
 * Invariants:
 * - A client whose filter depends on its group never waits for its turn. Split over two replicas, it would stall, or be
 *   taken for another program with its client id.
 * - Anyone can send a health check, so one counts only for the connections from its own address.
 */
import type { ListenerSettings } from '../../config/listener-settings.js';
import type { BalancerCheck, Balanced } from '../../core/balancer-check.js';
import type { Clock } from '../../core/clock.js';

/** Connections move in steps that are this far apart, in ms. */
const STEP_MS = 250;

/**
 * The least that a step moves. librdkafka opens up to three connections for one that it loses, and each costs us and the
 * broker about 20 ms of CPU time. So this takes up to half a core of each.
 */
const STEP_CONNECTIONS_MIN = 2;

/** So many connections can all come back within a second, and aren't worth a slower stop. */
const FEW_CONNECTIONS = 20;

/** The time for a balancer to notice a replica that stops or has just started, in ms: a few checks, a second apart. */
const NOTICE_MS = 5_000;

export interface Movable {
  readonly needsOneReplica: boolean;
  /** True once a Fetch has been answered, unless a disconnect could lose a write, rebalance a group or hang a client. */
  readonly mayAge: boolean;
  drain(): void;
}

/** An address that connections come from. */
interface Peer {
  /** Each with its broker's number, the oldest first. */
  readonly connections: Map<Movable, number>;
  check?: BalancerCheck;
}

type Settings = Pick<ListenerSettings, 'handover_time' | 'behind_balancer' | 'connection_age'>;

export class Handover implements Balanced {
  readonly #settings: Settings;
  readonly #clock: Clock;
  readonly #peers = new Map<string, Peer>();
  /** Those that wait for their turn. The last one moves at `#endMs`, or sooner. */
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

  /** When a replica is back, moves the connections for which we are only a standby. */
  noteCheck(address: string, check: BalancerCheck): void {
    const peer = this.#peers.get(address);
    if (peer === undefined) return;
    // Only a change counts, or a balancer that routes by other rules would make us close connections without end.
    const isBack = check.ready > (peer.check?.ready ?? Infinity);
    peer.check = check;
    if (!isBack || this.#isLeaving) return;
    for (const [connection, brokerNumber] of peer.connections)
      if (brokerNumber % check.replicas !== check.replica) this.#due.add(connection);
    this.#moveWithin(this.#settings.handover_time);
  }

  /** Moves all connections that have somewhere to go, within `kafka.handover_time`. The caller closes the rest. */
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

  /** Ages differ, so that a crowd which has come together doesn't move together. */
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
      // One that still waits for a reply, as to a JoinGroup, mustn't take a turn in every step.
      if (this.#drained.has(connection)) continue;
      this.#drained.add(connection);
      turns -= 1;
      connection.drain();
    }
  }
}
