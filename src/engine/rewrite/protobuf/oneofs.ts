/**
 * Finds the members of oneofs that a hidden member has overwritten. The last member on the wire counts, so removing
 * only that one would uncover a value that no reader of the stored record sees.
 *
 * A message can be split into parts that parsers merge, so an overwritten member may have been copied to the output
 * long before. No serializer writes that, so such a record is simply rewritten a second time.
 *
 * A *scope* identifies one message instance among those with the same `MessagePlan`. It is the byte position of the
 * closest enclosing list element or map entry, or of the root. So all parts of a split message have the same scope.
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

  /** Records the oneof member at position `start`. Returns true if a later hidden member is known to overwrite it. */
  recordMember(oneof: Oneof, scope: number, start: number, isHidden: boolean): boolean {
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
