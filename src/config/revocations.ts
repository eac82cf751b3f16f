/**
 * Decides whether a port's `tls_ca` still admits a client whose certificate OpenSSL has verified, now or earlier
 * (docs/operating/access-control.md "Revoke a certificate").
 *
 * Node's option `crl` can't serve. It refuses every client of a CA that has no list, and every client of an intermediate
 * CA whose root isn't in the file. It also can't judge a connection that is already open.
 *
 * Invariant: a list can only refuse clients. It comes from the operator's file, so its signature and dates don't count.
 */
import { X509Certificate } from 'node:crypto';
import { isStartOf } from './certificates.js';
import { isCertificate, isRevocationList, pemBlocks } from './pem.js';
import { issuerAndSerialOf, parseRevocationList } from './subject.js';
import { parseBlock } from './tls-files.js';

export class Revocations {
  readonly #authorities: readonly X509Certificate[];
  readonly #revoked: ReadonlySet<string | undefined>;

  /** Takes the `ca` that `readTlsFiles` has returned. */
  constructor(pem: string) {
    const blocks = pemBlocks(pem);
    this.#authorities = blocks.filter(isCertificate).map(({ text }) => new X509Certificate(text));
    this.#revoked = new Set(blocks.filter(isRevocationList).flatMap(({ base64 }) => parseRevocationList(base64)!));
  }

  get isEmpty(): boolean {
    return this.#revoked.size === 0;
  }

  /**
   * True if signatures lead from the first certificate of `chain` to a CA in the file, and nothing on the way is revoked.
   * The client chooses the rest of the chain, and could put a forged copy in place of a revoked intermediate CA.
   */
  admits(chain: readonly Buffer[]): boolean {
    const sent = chain.map((raw) => new X509Certificate(raw));
    const untried = new Set([...this.#authorities, ...sent.slice(1)]);
    let isTrusted = false;
    for (let current = sent[0]; current !== undefined; current = takeIssuer(current, untried)) {
      if (this.#revoked.has(issuerAndSerialOf(current))) return false;
      isTrusted ||= this.#authorities.some(({ raw }) => raw.equals(current!.raw));
    }
    return isTrusted;
  }
}

/**
 * Applies only the removals and revocations of a faulty new file to the `ca` in use. A CA stays if the new file has it
 * cut off, or has a certificate with its subject, such as a renewal that isn't valid yet.
 */
export function narrowAuthorities(inUse: string, faultyFile: string): string {
  const blocks = pemBlocks(faultyFile);
  const subjects = blocks
    .filter(isCertificate)
    .map((block) => (parseBlock(block) as X509Certificate | undefined)?.subject);
  const isNamed = (ca: X509Certificate): boolean =>
    subjects.includes(ca.subject) || blocks.some((block) => isStartOf(block, ca));
  const kept = pemBlocks(inUse).filter((block) => isRevocationList(block) || isNamed(new X509Certificate(block.text)));
  const lists = blocks.filter((block) => isRevocationList(block) && parseRevocationList(block.base64) !== undefined);
  return [...new Set([...kept, ...lists].map(({ text }) => text))].join('');
}

function takeIssuer(certificate: X509Certificate, candidates: Set<X509Certificate>): X509Certificate | undefined {
  const issuer = [...candidates].find((one) => certificate.checkIssued(one) && certificate.verify(one.publicKey));
  if (issuer !== undefined) candidates.delete(issuer);
  return issuer;
}
