/** Says how much of a search its counts cover, and lets the user stop the counting or go on with it. */
import type { ComponentChildren, VNode } from 'preact';
import { counted } from '../parts/format.js';
import { messageOf } from '../parts/own-words.js';
import { Message } from '../parts/states.js';
import { describeSkipped, cannotResume } from '../search/status.js';
import type { ShownCounts } from './use-counts.js';

interface CoverageProps {
  readonly shown: ShownCounts;
  /** The words before and after the number of matches. */
  readonly lead: string;
  readonly children?: ComponentChildren;
}

export function Coverage({ shown: { coverage, isWhole, job }, lead, children }: CoverageProps): VNode {
  // Counting reads further than the results table, so it may find problems that the status line doesn't show.
  const gaps = job?.reading ? describeSkipped([job.reading]) : [];
  const undecoded = job?.reading?.progress?.counts_undecoded;
  if (undecoded) gaps.push(`the fields of ${counted(undecoded, 'match', 'matches')} that didn't decode`);
  return (
    <div class="coverage grow" aria-busy={job?.isBusy}>
      <span class={isWhole ? undefined : 'partial'}>
        {lead} {coverage}
      </span>
      {children}{' '}
      {job && job.reading?.phase !== 'ended' && !cannotResume(job.error) && (
        <button onClick={() => (job.isBusy ? job.stop() : void job.resume())}>
          {job.isBusy ? 'Pause counting' : 'Count the rest'}
        </button>
      )}
      {gaps.length > 0 && <p class="partial">Not counted: {gaps.join(', ')}.</p>}
      {job?.error && (
        <p class="partial">
          <Message text={messageOf(job.error)} />
        </p>
      )}
    </div>
  );
}
