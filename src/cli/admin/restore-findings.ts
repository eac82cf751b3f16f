/**
 * Finds the views that would show their consumers more data after a catalog restore (docs/contract/catalog.md
 * "Restores"). Nobody asked for these changes one by one, so the restore pauses those views.
 */
import type { SavedView } from '../../server/catalog/views/saved-views.js';
import { hidesFields } from '../../core/options/filter-options.js';
import { listsIn } from '../../core/options/view-options.js';
import { isOpenLeak, parseDrifts } from '../../views/drift/stored-drift.js';
import { gainsText } from '../../api/view-gain.js';
import { type CompareDeps, compareDefinitions } from '../../views/tasks/compare/compare-definitions.js';
import { planCompare } from '../../views/tasks/plan-compare.js';
import { isPaused } from '../../api/view-health.js';

/** A view in the backup that is private or hides fields, either in the backup or in the catalog being replaced. */
interface WiderView {
  readonly view: SavedView;
  /** What the restore means for the view, in whole sentences. */
  readonly text: string;
}

/** Returns the backup's views that are private or hide fields, and that may show more after the restore. */
export function findWiderViews(
  backup: readonly SavedView[],
  replaced: readonly SavedView[] | undefined,
  deps: CompareDeps,
): WiderView[] {
  const present = new Map(replaced?.map((view) => [keyOf(view), view]));
  return backup.flatMap((view) => {
    const before = present.get(keyOf(view));
    if (view.revision === undefined || !(isGuarded(view) || (before !== undefined && isGuarded(before)))) return [];
    const gained = replaced === undefined ? 'There is no catalog to compare it with.' : gainText(before, view, deps);
    const named = `The ${view.isPrivate ? 'private ' : ''}view ${view.name}`;
    return gained === '' ? [] : { view, text: `${named} may show more after the restore. ${gained}` };
  });
}

/** Says what more the view would show after the restore. Returns an empty string if nothing. */
function gainText(before: SavedView | undefined, after: SavedView, deps: CompareDeps): string {
  if (before === undefined) return 'The replaced catalog lacks it, so it may have been deleted since the backup.';
  if (before.revision === undefined) return 'It has been deleted since the backup.';
  if (before.topic !== after.topic || before.base_id !== after.base_id)
    return `It reads another base than now, named ${after.topic}.`;
  const texts = [
    isPaused(before) && !isPaused(after) ? 'It is paused now, and would deliver again.' : '',
    // A restore drops the stored drifts, which is what stops such a view.
    after.isPrivate && parseDrifts(before.driftNote).some((drift) => isOpenLeak(listsIn(after.revision!.beside), drift))
      ? 'A hidden field has moved to a name that it would deliver.'
      : '',
    after.isPrivate && !before.isPrivate
      ? "It isn't private now, and would serve readers who can't read its base."
      : '',
    gainsText(compareDefinitions(planCompare(before.revision, after.revision!), deps), true),
  ];
  return texts.filter((text) => text !== '').join(' ');
}

function isGuarded({ isPrivate, revision }: SavedView): boolean {
  return isPrivate || hidesFields(revision?.beside ?? {});
}

function keyOf({ stream, name }: SavedView): string {
  return JSON.stringify([stream, name]);
}
