/** Tries a filter on a topic's newest records, and compares it with the group's current filter. It saves nothing. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { FilterDefinition, GroupStatus } from '../../client/client.js';
import { definitionOf, optionsText } from '../deliver/definition.js';
import { ShownDiff } from '../deliver/filter-diff.js';
import { DraftEditor, isShownInEditor, describeIncompleteDraft, useTrial } from '../deliver/filter-draft.js';
import { DeliveryPreview } from '../deliver/sample.js';
import { Dialog } from '../parts/dialog.js';
import { Problem } from '../parts/states.js';
import { findSourceOfStatus } from './watched.js';

export function PreviewDialog({ status, onClose }: { status: GroupStatus; onClose: () => void }): VNode {
  const place = findSourceOfStatus(status);
  const before = status.revision && definitionOf(status.revision);
  const [after, setAfter] = useState<FilterDefinition>(before ?? { dialect: 'cel', filter: '' });
  const lack = describeIncompleteDraft(after);
  const { check, diff, preview } = useTrial(place, before, after, !lack);
  const options = optionsText(after);
  return (
    <Dialog title={`Preview a filter for the group ${status.group}`} isWide onClose={onClose}>
      <DraftEditor label="Filter to preview" place={place} draft={after} onChange={setAfter} />
      <p class="muted">
        {lack ?? `The group's filter and offsets stay as they are.${options && ` This preview uses ${options}.`}`}
      </p>
      {check.error && !isShownInEditor(check.error, after) && <Problem error={check.error} retry={check.reload} />}
      {!lack && !check.error && <ShownDiff {...{ place, before, after, diff }} showsKept />}
      {check.value && !diff.error && (
        <DeliveryPreview filter={after} preview={preview} isView={false} told={[]} onPolicy={undefined} />
      )}
    </Dialog>
  );
}
