/**
 * A view's filter is stored as the filter of a consumer group with an empty name on the view's own topic, and applies
 * to every reader of that topic. So revisions, faults, skips and counts work for a view as they do for a group. No user
 * can create a group with this name.
 */
const EVERY_READER = '';

export function viewKey(stream: string, view: string): { stream: string; topic: string; group: string } {
  return { stream, topic: view, group: EVERY_READER };
}

/** If true, `topic` is the view's name. */
export function isViewKey({ group }: { readonly group: string }): boolean {
  return group === EVERY_READER;
}

/** What logs and metrics call the owner of a key: `{stream, view}` or `{stream, topic, group}`. */
export function namesOf({ stream, topic, group }: ReturnType<typeof viewKey>): Readonly<Record<string, string>> {
  return isViewKey({ group }) ? { stream, view: topic } : { stream, topic, group };
}

export function kindOf(key: { readonly group: string }): 'view' | 'group' {
  return isViewKey(key) ? 'view' : 'group';
}
