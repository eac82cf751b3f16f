/** Finds what keeps private views from being served, or from being private (docs/contract/views.md, "Problems"). */
import { isListed } from '../../config/name-patterns.js';
import { PROCESS_CLOCK } from '../../core/clock.js';
import { hasAcls } from '../../connectors/kafka/rights-kind.js';
import type { ViewProblem } from '../../api/views.js';
import { grantOptions } from './acl-rules.js';
import { readingPolicy } from './iam-policy.js';
import { askOwnPrincipal } from './own-principal.js';
import type { TopicAdmin } from './topic-admin.js';

/**
 * How long a passed check of the cluster is cached. A broker needs a restart to lose its authorizer or an API version,
 * and it writes each refused DescribeAcls to its audit log.
 */
const CLUSTER_TRUSTED_MS = 60_000;

const NO_AUTHORIZER: ViewProblem = {
  code: 'no_authorizer',
  detail:
    'The broker has no authorizer, so every user can read every topic, and no view is private. Set ' +
    'authorizer.class.name on the brokers and controllers.',
};

export class PrivateProblems {
  readonly #admin: TopicAdmin;
  readonly #patterns: readonly string[];
  #passedAtMs = -Infinity;

  /** `patterns` are those of `kafka.private_bases`. */
  constructor(admin: TopicAdmin, patterns: readonly string[]) {
    this.#admin = admin;
    this.#patterns = patterns;
  }

  /**
   * Returns the problems of private views, by source topic. With `isRoutine`, a cached check of the cluster will do.
   */
  async of(bases: readonly string[], isRoutine = false): Promise<ReadonlyMap<string, readonly ViewProblem[]>> {
    if (bases.length === 0) return new Map();
    const readable = await this.#admin.readable(bases);
    const checkCluster = await this.#checkCluster(isRoutine);
    const problems = new Map<string, readonly ViewProblem[]>();
    for (const base of new Set(bases)) {
      const detail = this.whyUnlisted(base) ?? (await this.#whyUnreadable(base, readable));
      problems.set(base, detail === undefined ? checkCluster : [{ code: 'base_forbidden', detail }, ...checkCluster]);
    }
    return problems;
  }

  /** Returns undefined if the brokers are new enough for private views. */
  async checkBrokerVersions(): Promise<ViewProblem | undefined> {
    const why = await this.#admin.whyNoFetching();
    return why === undefined
      ? undefined
      : { code: 'broker_too_old', detail: `Private views deliver nothing on this cluster. ${why}` };
  }

  /** Returns undefined if private views may have this base. */
  whyUnlisted(base: string): string | undefined {
    if (isListed(this.#patterns, base)) return undefined;
    return (
      `${base} isn't in kafka.private_bases, so it can't be the base of a private view. Add it there on every ` +
      'replica, and restart them.'
    );
  }

  async #whyUnreadable(base: string, readable: ReadonlyMap<string, boolean | undefined>): Promise<string | undefined> {
    if (!readable.has(base) || readable.get(base) === true) return undefined;
    if (readable.get(base) === undefined)
      return `The broker doesn't tell who may read ${base} (its authorized operations), and private views need that.`;
    const advice = await readingAdvice(this.#admin, base);
    return `The principal in kafka.broker may not read ${base}, which its private views need. Check that name first. ${advice}`;
  }

  async #checkCluster(isRoutine: boolean): Promise<ViewProblem[]> {
    const nowMs = PROCESS_CLOCK.nowMs();
    if (isRoutine && nowMs - this.#passedAtMs < CLUSTER_TRUSTED_MS) return [];
    const [tooOld, isOpen] = await Promise.all([this.checkBrokerVersions(), this.#admin.lacksAuthorizer()]);
    const problems = [...(tooOld ? [tooOld] : []), ...(isOpen ? [NO_AUTHORIZER] : [])];
    this.#passedAtMs = problems.length === 0 ? nowMs : -Infinity;
    return problems;
  }
}

async function readingAdvice(admin: TopicAdmin, base: string): Promise<string> {
  if (admin.rightsKind === 'iam')
    return `Replace the words in capitals, and give its role this IAM policy: ${readingPolicy(admin.broker, base)}`;
  if (!hasAcls(admin.rightsKind)) return `Give it ${admin.right('Read')} on that topic.`;
  return admin.advice('acls', base, grantOptions((await askOwnPrincipal(admin)).name, ['Read']));
}
