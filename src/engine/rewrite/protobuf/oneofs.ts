/**
 * Finds the members of oneofs that a hidden member has overwritten. The last member on the wire counts, so removing
 * only that one would uncover a value that no reader of the stored record sees.
 *
 * A message can come in parts that readers merge, so an overwritten member may have been copied long before. No
 * serializer writes that, so such a record is simply rewritten a second time.
 *
 * A **scope** tells the messages of one plan apart. It is where the closest list element or map entry around them
 * starts, or the root. So all parts of a message have the same.
 */

/** A oneof of one plan, with the record and scope in which a member of it was last delivered. */
export class Oneof {
  record = -1;
  scope = -1;
}

export class OverwrittenMembers {
  private record = 0;
  /** By oneof and scope: where the last hidden member starts that follows a delivered one. */
  private readonly hiddenStarts = new Map<Oneof, Map<number, number>>();

  get areFound(): boolean {
    return this.hiddenStarts.size > 0;
  }

  beginRecord(): void {
    this.record++;
    if (this.areFound) this.hiddenStarts.clear();
  }

  /** Takes note of the member at `start`. Returns true if it is known to be overwritten. */
  meet(oneof: Oneof, scope: number, start: number, isHidden: boolean): boolean {
    const starts = this.hiddenStarts.get(oneof);
    if (start < (starts?.get(scope) ?? 0)) return true;
    if (!isHidden) {
      oneof.record = this.record;
      oneof.scope = scope;
    } else if (oneof.record === this.record && oneof.scope === scope) {
      this.hiddenStarts.set(oneof, (starts ?? new Map<number, number>()).set(scope, start));
    }
    return false;
  }
}
