/**
 * Refuses a client that could get more rights through the proxy than at the broker (docs/guides/kafka-listener.md
 * "Security"). A client's SASL login passes through the proxy, but its certificate and its address don't:
 * - Without a login, the broker takes the client for Winnow's certificate, or for ANONYMOUS.
 * - The broker compares the hosts in ACLs with Winnow's address (`../topics/host-acls.ts`).
 *
 * Invariants:
 * - A refused client sends the broker nothing but its login.
 * - If the decision depends on the ACLs and Winnow can't list them, the client is refused.
 * - The ACLs are listed again for new connections, and for as long as an open connection depends on them.
 */
import type { RefusedClient } from '../../api/capabilities.js';
import type { KafkaProxySettings } from '../../config/kafka-proxy-settings.js';
import { Cluster } from '../../connectors/kafka/client/cluster.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import { hasAcls, rightsKindOf } from '../../connectors/kafka/rights-kind.js';
import { BrokerFault } from '../../connectors/remote/retries.js';
import type { Clock } from '../../core/clock.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { ALL_ACLS, HostAcls } from '../topics/host-acls.js';
import { ConnectionFault } from './connection-fault.js';
import { RIGHTS_GUARD_LIMITS, RIGHTS_TRUSTED_MS } from './limits.js';
import { shortened } from './request.js';

const { trustedMsPerAcl, outageMsMax, refusalsKept, refusalShownMs } = RIGHTS_GUARD_LIMITS;

/** A connection at the end of its login. */
export interface GuardedClient {
  readonly clientId: string;
  readonly address: string;
  /** True if it runs on Winnow's machine, so that the broker would see the same address without the proxy. */
  readonly isLocal: boolean;
  /** True if the broker knows it by SASL, or by its entry in `kafka.logins_file`. */
  readonly hasLogin: boolean;
  /** The name in that login, if Winnow knows it. */
  readonly user: string | undefined;
  readonly disconnected: AbortSignal;
  end(fault: unknown): void;
}

/** `why` follows the words "the broker". */
type Listing =
  | { readonly is: 'listed'; readonly acls: HostAcls }
  | { readonly is: 'no authorizer' }
  | { readonly is: 'unlisted'; readonly why: string };

const OWN_LOGIN = 'Let the client log in with SASL, or give its certificate a login in kafka.logins_file';

export class RightsGuard {
  readonly #settings: KafkaProxySettings;
  readonly #clock: Clock;
  readonly #cluster: Cluster;
  readonly #requiresCertificates: boolean;
  readonly #checksHosts: boolean;
  /** The open connections whose admission depends on the ACLs. */
  readonly #admitted = new Map<AbortSignal, GuardedClient>();
  readonly #refused = new RecentlyUsed<{ readonly client: RefusedClient; readonly atMs: number }>(
    refusalsKept,
    Infinity,
  );
  readonly #timer: NodeJS.Timeout;
  #last: { readonly listing: Listing; readonly answeredAtMs: number; readonly trustedUntilMs: number } | undefined;
  #pending: Promise<Listing> | undefined;
  #isRechecking = false;

  constructor(settings: KafkaProxySettings, clock: Clock, onFault: (fault: unknown) => void) {
    this.#settings = settings;
    this.#clock = clock;
    this.#cluster = new Cluster('of the listener', settings.broker);
    this.#requiresCertificates = settings.tls?.ca !== undefined;
    const kind = rightsKindOf(settings.broker);
    // Confluent Cloud's ACLs can't name a host.
    this.#checksHosts = !settings.ignore_host_acls && hasAcls(kind) && kind !== 'confluent';
    this.#timer = setInterval(() => void this.#recheck().catch(onFault), RIGHTS_TRUSTED_MS).unref();
  }

  /** Rejects with a `ConnectionFault` if the client is refused. If a later ACL refuses it, calls its `end`. */
  async admit(client: GuardedClient): Promise<void> {
    const { hasLogin, disconnected } = client;
    const hasCertificate = this.#requiresCertificates;
    if (!hasLogin && !hasCertificate && this.#settings.broker.tls?.cert !== undefined)
      throw this.#refuse(
        client,
        `the client would get the permissions of the certificate in kafka.broker. ${OWN_LOGIN}`,
      );
    if ((hasLogin || !hasCertificate) && (client.isLocal || !this.#checksHosts)) return;
    const reason = this.#findReason(client, await this.#currentListing());
    if (reason !== undefined) throw this.#refuse(client, reason);
    this.#refused.delete(keyOf(client));
    disconnected.throwIfAborted();
    this.#admitted.set(disconnected, client);
    disconnected.addEventListener('abort', () => this.#admitted.delete(disconnected));
  }

  /** Returns the clients that were refused recently, and haven't been admitted since. */
  listRefused(): RefusedClient[] {
    const sinceMs = this.#clock.nowMs() - refusalShownMs;
    const all = this.#refused.keys().map((key) => this.#refused.get(key)!);
    return all.filter(({ atMs }) => atMs > sinceMs).map(({ client }) => client);
  }

  close(): void {
    clearInterval(this.#timer);
    void this.#cluster.close();
  }

  #findReason({ hasLogin, user, address }: GuardedClient, listing: Listing): string | undefined {
    if (listing.is === 'no authorizer') return undefined;
    if (!hasLogin && this.#requiresCertificates) {
      const other =
        this.#settings.broker.tls?.cert === undefined ? 'User:ANONYMOUS' : 'the certificate in kafka.broker';
      const doubt = listing.is === 'unlisted' ? `. Winnow can't list the ACLs: the broker ${listing.why}` : '';
      return `the broker can't see the client's certificate, and would give it the permissions of ${other}. ${OWN_LOGIN}${doubt}`;
    }
    if (listing.is === 'listed') return listing.acls.findConflict(hasLogin ? user : 'ANONYMOUS', address);
    return (
      `Winnow can't check the ACLs that name a host, because the broker ${listing.why}. Give the principal in ` +
      'kafka.broker Describe on the cluster. Or, if no ACL names a host, set kafka.ignore_host_acls = true'
    );
  }

  #refuse(client: GuardedClient, reason: string): ConnectionFault {
    const shown = { client_id: shortened(client.clientId), address: client.address, reason };
    this.#refused.set(keyOf(client), { client: shown, atMs: this.#clock.nowMs() }, 0);
    return new ConnectionFault(reason);
  }

  async #recheck(): Promise<void> {
    if (this.#admitted.size === 0 || this.#isRechecking) return;
    this.#isRechecking = true;
    const listing = await this.#currentListing().finally(() => (this.#isRechecking = false));
    for (const client of this.#admitted.values()) {
      const reason = this.#findReason(client, listing);
      if (reason !== undefined) client.end(this.#refuse(client, reason));
    }
  }

  async #currentListing(): Promise<Listing> {
    if (this.#last !== undefined && this.#clock.nowMs() < this.#last.trustedUntilMs) return this.#last.listing;
    return (this.#pending ??= this.#listAcls().finally(() => (this.#pending = undefined)));
  }

  async #listAcls(): Promise<Listing> {
    let listing: Listing;
    try {
      const answer = await this.#cluster.send(undefined, ALL_ACLS);
      listing =
        answer.error === KAFKA_ERRORS.none ? { is: 'listed', acls: new HostAcls(answer) } : failed(answer.error);
    } catch (thrown) {
      if (!(thrown instanceof BrokerFault)) throw thrown;
      const [last, nowMs] = [this.#last, this.#clock.nowMs()];
      const isBrief = last !== undefined && nowMs < last.answeredAtMs + outageMsMax;
      listing = isBrief ? last.listing : { is: 'unlisted', why: thrown.message };
      this.#last = {
        listing,
        answeredAtMs: last?.answeredAtMs ?? -Infinity,
        trustedUntilMs: nowMs + RIGHTS_TRUSTED_MS,
      };
      return listing;
    }
    const answeredAtMs = this.#clock.nowMs();
    const trustedMs = listing.is === 'listed' ? listing.acls.count * trustedMsPerAcl : RIGHTS_TRUSTED_MS;
    this.#last = { listing, answeredAtMs, trustedUntilMs: answeredAtMs + trustedMs };
    return listing;
  }
}

function failed(error: number): Listing {
  if (error === KAFKA_ERRORS.securityDisabled) return { is: 'no authorizer' };
  const isForbidden = error === KAFKA_ERRORS.clusterForbidden;
  return { is: 'unlisted', why: isForbidden ? "doesn't let Winnow list them" : `answers with Kafka's error ${error}` };
}

function keyOf({ address, clientId, user }: GuardedClient): string {
  return JSON.stringify([address, shortened(clientId), user]);
}
