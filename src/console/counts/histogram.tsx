/**
 * The matches by time. Time that wasn't read is hatched, so that it never looks like zero. Dragging chooses a range.
 */
import './counts.css';
import type { RefObject, VNode } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { Params } from '../parts/address.js';
import { Select } from '../parts/controls.js';
import { counted, countText, sumOf } from '../parts/format.js';
import { escaped } from '../records/hidden.js';
import type { SearchQuery } from '../search/question.js';
import { type Chart, chartOf, chartTimeText, stepText, TIME_MS_MAX } from './chart.js';
import { Coverage } from './coverage.js';
import type { ShownCounts } from './use-counts.js';

interface HistogramProps {
  readonly shown: ShownCounts;
  readonly question: SearchQuery;
  readonly split: string | undefined;
  /** The fields that it offers to split by. */
  readonly splits: readonly string[];
  readonly onSplit: (path: string | undefined) => void;
  readonly onRange: (range: Params) => void;
}

/** A drag shorter than this share of the chart's width counts as a click. */
const DRAG_MIN = 0.005;

/** Half of the longest label, in pixels. One that is nearer to the right edge would stick out of the page. */
const LABEL_REACH = 26;

const COMPACT = new Intl.NumberFormat('en', { notation: 'compact' });

/** False while the matches all have the same time, as a single one does. A chart of them would be one bar. */
export function isSpread({ counts: { intervals }, job }: ShownCounts): boolean {
  return job !== undefined || intervals.some(({ startMs }) => startMs !== intervals[0]!.startMs);
}

export function Histogram({ shown, question, split, splits, onSplit, onRange }: HistogramProps): VNode {
  const box = useRef<HTMLDivElement>(null);
  const width = useWidth(box);
  const { counts, isWhole, reachedMs } = shown;
  const chart = useMemo(
    () =>
      chartOf(counts, {
        sinceMs: question.since?.getTime(),
        untilMs: question.until?.getTime(),
        isNewestFirst: question.order === 'newest',
        reached: isWhole ? 'end' : (reachedMs ?? 'unknown'),
        width,
      }),
    [counts, question, isWhole, reachedMs, width],
  );
  const paths = new Set(split === undefined ? splits : [...splits, split]);
  return (
    <section class="histogram" aria-label="Histogram">
      <div class="histogram-head muted">
        <Coverage lead="Counted" shown={shown}>
          {chart && (
            <>
              , per {stepText(chart.barMs)}
              <span class="histogram-start"> from {chartTimeText(chart, chart.from)}</span>, {chart.zone}.
            </>
          )}
          {!!chart?.timeless && ` Not drawn: ${countText(chart.timeless)} without a usable time.`}
          {counts.isApproximate && ' There are too many values, so bars may be too low.'}
        </Coverage>
        <Select
          label="Split by"
          value={split ?? ''}
          choices={[
            ['', split ? 'No split' : 'Split by…'],
            ...Array.from(paths, (path) => [path, escaped(path)] as const),
          ]}
          onChoose={(path) => onSplit(path || undefined)}
        />
      </div>
      <div class="histogram-box" ref={box}>
        {chart && <Plot chart={chart} width={width} onRange={onRange} />}
      </div>
      {chart && split !== undefined && <Legend chart={chart} />}
    </section>
  );
}

function Plot({ width, onRange, ...props }: Pick<HistogramProps, 'onRange'> & { chart: Chart; width: number }): VNode {
  // The chart holds still during a drag, or a live search would move it away under the pointer.
  const [drag, setDrag] = useState<{ readonly chart: Chart; readonly start: number; readonly end: number }>();
  const { chart } = drag ?? props;
  const { from, to, unread, bars, barMs, top } = chart;
  const percent = (ms: number): string => `${(100 * ms) / (to - from)}%`;
  const span = (a: number, b: number): Record<string, string> => ({
    left: percent(Math.min(a, b) - from),
    width: percent(Math.abs(b - a)),
  });
  const timeAt = ({ clientX, currentTarget }: PointerEvent): number => {
    const { left } = (currentTarget as Element).getBoundingClientRect();
    const time = from + (to - from) * Math.min(Math.max((clientX - left) / width, 0), 1);
    return Math.min(Math.max(time, 0), TIME_MS_MAX);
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
    if (until - since < DRAG_MIN * (to - from)) return;
    onRange({ since: new Date(Math.floor(since)).toISOString(), until: new Date(Math.ceil(until)).toISOString() });
  };
  const ticks = chart.ticks.filter(({ time }) => (width * (to - time)) / (to - from) >= LABEL_REACH);
  return (
    <div
      class="histogram-plot muted"
      role="img"
      aria-label={`Matches by time. The scale goes up to ${countText(top)}.`}
      title="Drag to zoom in"
      onPointerDown={press}
      onPointerMove={(event) => drag && setDrag({ ...drag, end: timeAt(event) })}
      onPointerUp={release}
      onPointerCancel={() => setDrag(undefined)}
    >
      {[top, top / 2].map((count) => (
        <p class="histogram-level" style={{ bottom: `${(100 * count) / top}%` }}>
          <span>{COMPACT.format(count)}</span>
        </p>
      ))}
      {Array.from(bars, ([start, parts]) => (
        <div class="histogram-bar" style={span(start, start + barMs)} title={barText(chart, start, parts)}>
          {parts.map(
            (count, at) =>
              count > 0 && <div class={seriesClass(chart, at)} style={{ height: `${(100 * count) / top}%` }} />,
          )}
        </div>
      ))}
      {unread && <div class="histogram-unread" style={span(...unread)} title="Not read" />}
      {drag && <div class="histogram-drag" style={span(drag.start, drag.end)} />}
      {ticks.map(({ time, label }) => (
        <span class="histogram-tick" style={{ left: percent(time - from) }}>
          {label}
        </span>
      ))}
    </div>
  );
}

function Legend({ chart }: { chart: Chart }): VNode {
  return (
    <ul class="bare row histogram-legend">
      {chart.series.map(
        ({ count }, at) =>
          count > 0 && (
            <li>
              <i class={seriesClass(chart, at)} />
              <span class="cut">{seriesText(chart, at)}</span> <span class="muted">{countText(count)}</span>
            </li>
          ),
      )}
    </ul>
  );
}

function seriesClass({ series }: Chart, at: number): string {
  return at > 0 && series[at]!.value === undefined ? 'series-rest' : `series-${at}`;
}

function seriesText({ series }: Chart, at: number): string {
  return escaped(series[at]!.value ?? 'other or missing');
}

function barText(chart: Chart, start: number, parts: readonly number[]): string {
  const head = `${chartTimeText(chart, start)} ${chart.zone}: ${counted(sumOf(parts), 'match', 'matches')}`;
  const lines = parts.flatMap((count, at) => (count > 0 ? `${seriesText(chart, at)}: ${countText(count)}` : []));
  return parts.length > 1 ? [head, ...lines].join('\n') : head;
}

function useWidth(element: RefObject<HTMLElement | null>): number {
  const [width, setWidth] = useState(innerWidth);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(Math.max(entry!.contentRect.width, 1)));
    observer.observe(element.current!);
    return () => observer.disconnect();
  }, []);
  return width;
}
