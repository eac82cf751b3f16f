/** Looks up a view's current filter, for an HTTP search or sample that names the view as its topic. */
import type { StoredView } from '../../../server/catalog/views/view.js';
import { domainDigest } from '../../../core/digest.js';
import { asRefusal, refuse } from '../../../core/error-codes.js';
import type { ResolvedEntry } from '../../../engine/scan/plan/plan-resolved.js';
import type { Policies } from '../../../server/run/groups/policies.js';

export interface ViewDefinition {
  readonly view: StoredView;
  readonly entry: ResolvedEntry;
  /** A digest that changes with what the view delivers, and with who may read it. */
  readonly version: string;
}

/** Throws `conflict` if the view's filter is paused or deleted. */
export async function definitionOfView(policies: Policies, view: StoredView): Promise<ViewDefinition> {
  const { entry } = await policies.resolveView(view).catch((thrown: unknown) => {
    const isWithoutFilter = ['revision_disabled', 'not_found'].includes(asRefusal(thrown).code);
    if (isWithoutFilter) refuseView(view.name, 'has a filter that is paused or gone.');
    throw thrown;
  });
  const { group, revision } = entry.policy;
  const { digest, options, beside } = entry.definition!;
  // The source topic's id acts as a salt: readers don't know it, so they can't test guesses of the filter.
  // Continuations hold this digest, and a replica of 0.9.0 doesn't know `cel_version`. The revision implies it.
  const facts = [view.base_id, view.private, group?.group_id, revision, digest, options, beside];
  const version = domainDigest('winnow.view', JSON.stringify(facts));
  return { view, entry, version };
}

/** Throws `conflict` unless the view is still as it was. */
export async function confirmView(policies: Policies, { view, version }: ViewDefinition): Promise<void> {
  const now = (await policies.kafkaTopics(view.stream)).viewNamed(view.name) ?? refuseView(view.name, 'is deleted.');
  // It is the same object until the view or its policy changes. A private view can also stop because of a drift.
  if ((now !== view || view.private) && (await definitionOfView(policies, now)).version !== version)
    refuseView(view.name, 'was changed while it was being read. Start again.');
}

function refuseView(name: string, words: string): never {
  refuse('conflict', `The view ${name} ${words}`, { field: '/source/topic' });
}
