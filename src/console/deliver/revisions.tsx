/** The revisions of a filter, each with what it changed. */
import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { FilterDefinition, Revision } from '../../client/client.js';
import { Dialog } from '../parts/dialog.js';
import { agoText, zonedTimeText } from '../parts/format.js';
import { toRequestFields, type TopicLocation } from '../parts/place.js';
import { useSession } from '../parts/session.js';
import { Loaded } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import { Visible } from '../records/value-text.js';
import { definitionOf, differingPart, optionsText, textOf } from './definition.js';
import { FilterDiff } from './filter-diff.js';

const PAGE = 10;

interface RevisionsProps {
  readonly filterId: number;
  readonly running?: number | undefined;
  /** The source topic. If given, a revision can be compared with the previous one on that topic's records. */
  readonly place?: TopicLocation | undefined;
  /** More buttons for a revision. */
  readonly actions?: (revision: Revision) => ComponentChildren;
}

export function Revisions({ filterId, running, place, actions }: RevisionsProps): VNode {
  const { winnow } = useSession();
  const [below, setBelow] = useState<number>();
  // Fetch one more revision than is shown, because the last one shown is compared with its predecessor.
  const page = { page_size: PAGE + 1, ...(below !== undefined && { before_id: below }) };
  const load = useLoad(() => winnow.filters.revisions(filterId, page), [filterId, running, below]);
  const item = (revision: Revision, older: Revision | undefined): VNode => {
    const [before, after] = [older && definitionOf(older), definitionOf(revision)];
    return (
      <li aria-label={`Revision ${revision.revision}`}>
        <div class="row">
          <b>Revision {revision.revision}</b>
          {revision.revision === running && <span class="badge good">in use</span>}
          {!revision.enabled && <span class="badge warn">paused</span>}
          <span class="muted made" title={zonedTimeText(revision.created_at_micros)}>
            {agoText(revision.created_at_micros)}
            {revision.created_by && <Visible text={` by ${revision.created_by}`} />}
          </span>
          {place && before && <CompareOnRecords title="What the revision changes" {...{ place, before, after }} />}
          {actions?.(revision)}
        </div>
        <TextChange before={before} after={after} />
      </li>
    );
  };
  const next = load.value?.[PAGE];
  return (
    <Loaded load={load}>
      {(list) => (
        <div>
          <ol class="revisions bare">
            {list.slice(0, PAGE).map((revision, index) => item(revision, list[index + 1]))}
          </ol>
          {below && <button onClick={() => setBelow(undefined)}>Newest</button>}{' '}
          {next && <button onClick={() => setBelow(next.revision + 1)}>Older</button>}
        </div>
      )}
    </Loaded>
  );
}

interface ComparedProps {
  readonly title: string;
  readonly place: TopicLocation;
  readonly before: FilterDefinition;
  readonly after: FilterDefinition;
}

/** Shows nothing to a user who may not search the topic. */
export function CompareOnRecords({ title, place, ...compared }: ComparedProps): VNode | null {
  const { me } = useSession();
  const [isOpen, setOpen] = useState(false);
  if (!me.maySearch(toRequestFields(place))) return null;
  return (
    <>
      <button class="quiet" onClick={() => setOpen(true)}>
        Compare on records
      </button>
      {isOpen && (
        <Dialog title={title} isWide onClose={() => setOpen(false)}>
          <TextChange {...compared} />
          <FilterDiff place={place} {...compared} />
        </Dialog>
      )}
    </>
  );
}

/** Shows a filter's text and options, and marks how they differ from `before`. */
export function TextChange({
  before,
  after,
}: {
  before?: FilterDefinition | undefined;
  after: FilterDefinition;
}): VNode {
  const lines = [textOf, optionsText].map((write) => {
    const [old, now] = [write(before ?? after), write(after)];
    if (old === now) return now && <pre>{now}</pre>;
    return [old && <Marked Tag="del" text={old} other={now} />, now && <Marked Tag="ins" text={now} other={old} />];
  });
  return <div class="text-change">{lines}</div>;
}

function Marked({ Tag, text, other }: { Tag: 'del' | 'ins'; text: string; other: string }): VNode {
  const [start, own, end] = differingPart(text, other);
  return (
    <pre class={Tag}>
      {start}
      <Tag>{own}</Tag>
      {end}
    </pre>
  );
}
