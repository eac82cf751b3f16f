/**
 * Decides which new policy a reader with `autoRejoin` accepts, and tells the application (docs/contract/clients.md §4).
 * A group's policy says which filter it runs, if any. Each change or reset raises its `policy_generation`.
 *
 * Invariant: no page of a new policy is delivered or acknowledged before the application's handler has been called.
 */
import { PolicyChangedError, WinnowError } from './errors.js';
import type { GroupAddress } from './group-address.js';
import type { PagePolicy } from './page.js';

export interface PolicyChange {
  /** `released`: the group lost its filter, and now gets every record. `changed`: it has a new filter or was reset. */
  readonly kind: 'changed' | 'released';
  readonly before: PagePolicy;
  readonly after: PagePolicy;
}

/** Reading waits for this handler. If it throws, the read throws, and the next read calls the handler again. */
export type PolicyChangeHandler = (change: PolicyChange) => Promise<void> | void;

/** The default handler. */
export function changeWarningFor({ stream, topic, group }: GroupAddress): PolicyChangeHandler {
  return ({ kind }) => {
    const what = kind === 'released' ? 'lost its filter, and now gets every record' : 'has a new filter or was reset';
    console.warn(`winnow: Group ${stream}/${topic}/${group} ${what}. Reading goes on after its stored offsets.`);
  };
}

export class AutoRejoin {
  private readonly handler: PolicyChangeHandler;
  private accepted: PagePolicy | undefined;
  private acceptsAny = false;

  constructor(handler: PolicyChangeHandler) {
    this.handler = handler;
  }

  /** Call this with the policy of every page. Throws if the page must not be used. */
  async accept(after: PagePolicy): Promise<void> {
    const before = this.accepted ?? after;
    if (before.group_id !== after.group_id || before.policy_generation !== after.policy_generation) {
      if (!this.acceptsAny) checkSuccessor(before, after);
      const kind = before.mode === 'filtered' && after.mode === 'unfiltered' ? 'released' : 'changed';
      await this.handler({ kind, before, after });
    }
    this.accepted = after;
    this.acceptsAny = false;
  }

  /** Lets the next page have any policy, because the application itself has called `rejoin()`. */
  acceptAny(): void {
    this.acceptsAny = true;
  }
}

/** Throws unless `after` is a later policy of the same group. */
function checkSuccessor(before: PagePolicy, after: PagePolicy): void {
  if (before.group_id !== after.group_id) {
    throw new PolicyChangedError(
      'The group was deleted and created again, so its offsets and filter are gone. Call rejoin() to read the new group.',
    );
  }
  // A service replica may cache "no filter" for up to a second after the group was given a filter.
  if (after.policy_generation! < before.policy_generation!) {
    const message =
      'The service still uses an earlier policy of the group. A replica may lag. ' +
      "If the catalog was restored, check the group's filter and start the consumer again.";
    throw new WinnowError('unavailable', message, { retryable: true });
  }
}
