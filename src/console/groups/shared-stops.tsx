/** One note above the list for each record at which several views are stuck. */
import type { VNode } from 'preact';
import { targetHref } from '../deliver/target.js';
import { counted } from '../parts/format.js';
import type { GroupOrViewStatus } from './standing.js';
import { targetOf } from './watched.js';

/** A wrong schema stops all partitions, and a note for each would push the list off the screen. */
const NOTES_MAX = 3;

export function SharedStops({ all }: { all: readonly GroupOrViewStatus[] }): VNode {
  const stops = new Map<string, { status: GroupOrViewStatus; views: number }>();
  for (const status of all) {
    for (const { last_fault: fault } of status.partitions) {
      if (fault?.other_views === undefined) continue;
      const recordDescription = `offset ${fault.offset} of ${status.topic}, partition ${fault.partition_id} (${fault.reason})`;
      if (!stops.has(recordDescription)) stops.set(recordDescription, { status, views: fault.other_views + 1 });
    }
  }
  return (
    <>
      {[...stops].slice(0, NOTES_MAX).map(([recordDescription, { status, views }]) => (
        <p key={recordDescription} class="note warn">
          {counted(views, 'view')} are stuck at {recordDescription}.{' '}
          <a href={targetHref(targetOf(status))}>See what to do</a>
        </p>
      ))}
      {stops.size > NOTES_MAX && <p class="muted">And at {counted(stops.size - NOTES_MAX, 'more record')}.</p>}
    </>
  );
}
