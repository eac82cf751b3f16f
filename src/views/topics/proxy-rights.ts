/**
 * Says where a client's rights through the listener differ from those that it has at the broker
 * (docs/guides/kafka-listener.md "Security"). The start-up log and `winnow kafka check` use the same words.
 *
 * Invariant: nothing here delays or fails the start of the service.
 */
import { X509Certificate } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { followedTls } from '../../config/followed-tls.js';
import type { ListenerSettings } from '../../config/listener-settings.js';
import { subjectOf } from '../../config/subject.js';
import type { TlsSettings } from '../../config/tls-settings.js';
import type { Cluster } from '../../connectors/kafka/client/cluster.js';
import { BrokerFault, unlessAborted } from '../../connectors/remote/retries.js';
import { ALL_ACLS, hostAclWarnings, uncheckedText, whyUnlisted, withoutAclsText } from './host-acls.js';
import type { AclAnswer } from './topic-admin.js';

type Settings = Pick<ListenerSettings, 'tls' | 'logins_file' | 'broker'>;

export interface CertificateRights {
  /** True if all clients with certificates are one user at the broker. */
  readonly shared: boolean;
  readonly detail: string;
}

type Log = Record<'info' | 'warn', (fields: object, message: string) => void>;

/** A broker that starts together with Winnow answers within these five minutes. */
const ATTEMPTS_MAX = 10;
const RETRY_MS = 30_000;

/** Returns undefined if clients show no certificate, or if `kafka.logins_file` gives each its login. */
export function certificateRights({ tls, logins_file, broker }: Settings): CertificateRights | undefined {
  if (tls?.ca === undefined || logins_file !== '') return undefined;
  if (broker.login !== undefined) {
    const detail =
      "A client's certificate only opens the listener. kafka.broker is a SASL port, so each client must also " +
      'authenticate, and has the permissions of that principal. To give each certificate a principal instead, set ' +
      'kafka.logins_file.';
    return { shared: false, detail };
  }
  const cert = broker.tls?.cert;
  const whose =
    cert === undefined
      ? 'the permissions of User:ANONYMOUS, because kafka.broker has no certificate and no credentials. That is ' +
        'every permission, if the broker has no ACLs'
      : `Winnow's own permissions: the broker sees ${principalOf(broker.tls!)} from kafka.broker (or User:ANONYMOUS, ` +
        'if it asks for no certificate)';
  const port = cert === undefined ? ', and name a port in kafka.broker that asks for SASL or a certificate' : '';
  const detail =
    `Every client with a certificate from kafka.tls_ca gets ${whose}. The ACLs for a client's own subject don't ` +
    `apply. To keep them, set kafka.logins_file${port}.`;
  return { shared: true, detail };
}

function principalOf(tls: TlsSettings): string {
  const unnamed = 'the certificate';
  try {
    const subject = subjectOf(new X509Certificate(followedTls('kafka.broker', tls).value.cert as Buffer));
    return subject === undefined ? unnamed : `User:${subject}`;
  } catch {
    // The file may be in the middle of its renewal. If the error lasts, the code that loads it for TLS reports that.
    return unnamed;
  }
}

/** Logs at once whose rights clients get, and later any ACLs that depend on a host. Callers should not await it. */
export async function logProxyRights(
  settings: Settings,
  { cluster, stopped }: { readonly cluster: Cluster; readonly stopped: AbortSignal },
  log: Log,
): Promise<void> {
  const rights = certificateRights(settings);
  if (rights !== undefined) log[rights.shared ? 'warn' : 'info']({}, rights.detail);
  const withoutAcls = withoutAclsText(settings.broker);
  if (withoutAcls !== undefined) return log.info({}, withoutAcls);
  try {
    const answer = await listAclsWithRetries(cluster, stopped);
    const why = whyUnlisted(answer);
    if (why !== undefined) log.info({}, uncheckedText(why, settings.broker));
    for (const warning of await hostAclWarnings(answer, settings.broker)) log.warn({}, warning);
  } catch (thrown) {
    if (stopped.aborted) return;
    if (!(thrown instanceof BrokerFault)) throw thrown;
    log.info({}, uncheckedText(thrown.message, settings.broker));
  }
}

async function listAclsWithRetries(cluster: Cluster, stopped: AbortSignal): Promise<AclAnswer> {
  for (let attempt = 1; ; attempt++) {
    try {
      // A long list must not hold up the other requests, so it has a connection of its own.
      return await unlessAborted(stopped, cluster.send(undefined, ALL_ACLS, 'acls'));
    } catch (thrown) {
      if (!(thrown instanceof BrokerFault) || thrown.isFinal || attempt === ATTEMPTS_MAX) throw thrown;
    }
    await pause(RETRY_MS, undefined, { signal: stopped, ref: false });
  }
}
