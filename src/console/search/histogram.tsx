/**
 * The matches by time. Time that wasn't read is hatched, so that it never looks like zero. Dragging chooses a range.
 */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Params } from '../parts/address.js';
import { counted, countText, sumOf, timeText } from '../parts/format.js';
import type { SearchRun } from './run.js';
import { type Chart, chartOf, sumOfTimes } from './times.js';

/** A shorter drag, as a share of the chart's width, is a click that slipped. */
const DRAG_MIN = 0.005;

/** A record can claim any time, but a request has none beyond the exact integers, which end in the year 2255. */
const TIME_US_MAX = Number.MAX_SAFE_INTEGER - 1000;

export function Histogram({ run, onRange }: { run: SearchRun; onRange: (range: Params) => void }): VNode | null {
  // The chart holds still during a drag, or a live search would move it away under the pointer.
  const [drag, setDrag] = useState<{ readonly chart: Chart; readonly start: number; readonly end: number }>();
  const chart = drag?.chart ?? chartOfRun(run);
  if (chart === undefined) return run.past.phase === 'reading' ? <div class="histogram" /> : null;
  const { from, to, unread, buckets, width_us } = chart;
  const most = buckets.reduce((highest, { matched }) => Math.max(highest, matched), 0);
  // The service counts all that it has read, also beyond the matches that were asked for.
  const isAhead = sumOf(buckets.map(({ matched }) => matched)) > run.past.reported + (run.live?.reported ?? 0);
  const scale = `Up to ${countText(most)} in a bar${isAhead && !drag ? ", with matches that aren't listed yet" : ''}`;
  const percent = (us: number): string => `${(100 * us) / (to - from)}%`;
  const span = (a: number, b: number): Record<string, string> => ({
    left: percent(Math.min(a, b) - from),
    width: percent(Math.abs(b - a)),
  });
  const timeAt = ({ clientX, currentTarget }: PointerEvent): number => {
    const { left, width } = (currentTarget as Element).getBoundingClientRect();
    const time = from + (to - from) * Math.min(Math.max((clientX - left) / width, 0), 1);
    return Math.min(Math.max(time, 0), TIME_US_MAX);
  };
  const press = (event: PointerEvent): void => {
    if (event.button !== 0) return;
    (event.currentTarget as Element).setPointerCapture(event.pointerId);
    setDrag({ chart, start: timeAt(event), end: timeAt(event) });
  };
  const release = (event: PointerEvent): void => {
    setDrag(undefined);
    if (drag === undefined) return;
    const [since, until] = [Math.min(drag.start, timeAt(event)), Math.max(drag.start, timeAt(event))];
    if (until - since < DRAG_MIN * (Math.min(to, TIME_US_MAX) - from) || since === until) return;
    onRange({
      since: new Date(Math.floor(since / 1000)).toISOString(),
      until: new Date(Math.ceil(until / 1000)).toISOString(),
    });
  };
  const label = (us: number): string => (to - from < 10e6 ? timeText(us) : timeText(us).replace(/\.\d{3}$/, ''));
  return (
    <div class="histogram">
      <div
        class="histogram-plot"
        role="img"
        aria-label={`Matches by time. ${scale}.`}
        onPointerDown={press}
        onPointerMove={(event) => drag && setDrag({ ...drag, end: timeAt(event) })}
        onPointerUp={release}
        onPointerCancel={() => setDrag(undefined)}
      >
        {buckets.map(({ timestamp, matched, examined }) => (
          <div
            class="histogram-bar"
            style={span(timestamp, timestamp + width_us)}
            title={`${label(timestamp)}: ${counted(matched, 'match', 'matches')} in ${counted(examined, 'record')}`}
          >
            {matched > 0 && <div style={{ height: `${(100 * matched) / most}%` }} />}
          </div>
        ))}
        {unread && <div class="histogram-unread" style={span(...unread)} title="Not read" />}
        {drag && <div class="histogram-drag" style={span(drag.start, drag.end)} />}
      </div>
      <div class="histogram-axis muted">
        <span>{label(drag ? Math.min(drag.start, drag.end) : from)}</span>
        <span class="cut">
          {most > 0 && `${scale}. `}
          {unread ? 'Hatched time is not fully read.' : 'Drag to zoom in.'}
        </span>
        <span>{label(drag ? Math.max(drag.start, drag.end) : to)}</span>
      </div>
    </div>
  );
}

function chartOfRun({ past, live, question: { since, until, order } }: SearchRun): Chart | undefined {
  const hasUnreadable = [...past.troubles.keys()].some((partition) => partition !== undefined);
  const reached = hasUnreadable ? undefined : past.progress?.reached_timestamp;
  return chartOf(sumOfTimes([past.times, live?.times]), {
    sinceUs: since && since.getTime() * 1000,
    untilUs: until && until.getTime() * 1000,
    isNewestFirst: order === 'newest',
    reached: past.phase === 'ended' ? 'end' : (reached ?? 'unknown'),
  });
}
