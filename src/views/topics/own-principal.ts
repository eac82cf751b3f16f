/**
 * Finds the principal name that ACLs use for Winnow's own login. No Kafka API returns it. With a password, it is the
 * user name. With a certificate or a token it depends on the broker's settings, so this looks for the usual candidates
 * in the ACLs.
 *
 * Invariant: the result is used only in the text of warnings and commands. It decides nobody's rights.
 */
import { X509Certificate } from 'node:crypto';
import type { BrokerSettings, TokenLogin } from '../../config/broker-url.js';
import { followedTls } from '../../config/followed-tls.js';
import { subjectOf } from '../../config/subject.js';
import { tokenFor } from '../../connectors/kafka/client/tokens.js';
import { hasAcls, principalOf, rightsKindOf } from '../../connectors/kafka/rights-kind.js';
import { BrokerFault } from '../../connectors/remote/retries.js';
import { aclsIn } from './acl-rules.js';
import type { TopicAdmin } from './topic-admin.js';

export interface OwnPrincipal {
  /** For commands. If only the broker knows the name, this is a placeholder for the user to replace. */
  readonly name: string;
  /** False if another principal in the ACLs may be the login. */
  readonly isKnown: boolean;
}

const UNKNOWN_PRINCIPAL = 'User:WINNOW_USER';

/** The JWT claims that may hold the name: Kafka's default, and then those that brokers are often set to use. */
const NAME_CLAIMS = ['sub', 'preferred_username', 'client_id', 'azp'];

/** `acls` are those of resources that the login uses. So if there are any, one of them should name it. */
export async function ownPrincipal(
  broker: BrokerSettings,
  acls: readonly { readonly principal: string }[] = [],
): Promise<OwnPrincipal> {
  const usual = (await usualNames(broker)).map((name) => `User:${name}`);
  const known = principalOf(broker) ?? usual.find((name) => acls.some(({ principal }) => principal === name));
  const presumed = acls.length === 0 ? usual[0] : undefined;
  return { name: known ?? presumed ?? UNKNOWN_PRINCIPAL, isKnown: known !== undefined };
}

/** Like `ownPrincipal`, but looks in the cluster's ACLs. For advice on a resource where the login has no ACL yet. */
export async function askOwnPrincipal(admin: TopicAdmin): Promise<OwnPrincipal> {
  const own = await ownPrincipal(admin.broker);
  return own.isKnown || !hasAcls(admin.rightsKind)
    ? own
    : ownPrincipal(admin.broker, aclsIn(await admin.clusterAcls()));
}

/** A sentence to append to a list of readers, so that nobody denies Winnow its own rights by mistake. */
export function ownCaveat({ isKnown }: OwnPrincipal): string {
  return isKnown ? '' : " One may be Winnow's own principal, which must keep its permissions.";
}

/** Returns the names that a broker may take from a certificate or a token. Kafka's default comes first. */
async function usualNames(broker: BrokerSettings): Promise<string[]> {
  const { login, tls } = broker;
  // On Confluent Cloud, a principal is an account or an identity pool.
  if (rightsKindOf(broker) === 'confluent') return [];
  if (login !== undefined) return login.mechanism === 'oauthbearer' ? namesInToken(login) : [];
  if (tls?.cert === undefined) return [];
  const subject = subjectOf(new X509Certificate(followedTls('kafka.broker', tls).value.cert as Buffer));
  // Most of ssl.principal.mapping.rules keep just the common name.
  const commonName = /(?:^|,)CN=([^,]+)/.exec(subject ?? '')?.[1];
  return [subject, commonName, commonName?.toLowerCase()].filter((name) => name !== undefined);
}

/** Empty if the token is no JWT, or can't be had just now. The next login reports that. */
async function namesInToken(login: TokenLogin): Promise<string[]> {
  try {
    const [, body = ''] = (await tokenFor(login)).text.split('.');
    const claims: Record<string, unknown> | null = JSON.parse(Buffer.from(body, 'base64url').toString());
    return NAME_CLAIMS.map((claim) => claims?.[claim]).filter((name) => typeof name === 'string');
  } catch (thrown) {
    if (thrown instanceof SyntaxError || thrown instanceof BrokerFault) return [];
    throw thrown;
  }
}
