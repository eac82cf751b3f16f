/** Chooses the time range of a search: a preset, or exact times in the browser's time zone. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Params } from '../parts/address.js';
import { Dialog } from '../parts/dialog.js';
import { timeText, zoneText } from '../parts/format.js';
import type { SearchQuery } from './question.js';

const PRESETS: Readonly<Record<string, string>> = {
  '': 'All time',
  '5m': 'Last 5 minutes',
  '15m': 'Last 15 minutes',
  '1h': 'Last hour',
  '6h': 'Last 6 hours',
  '1d': 'Last 24 hours',
  '7d': 'Last 7 days',
};

interface TimeRangeProps {
  readonly params: Params;
  /** Absent if the URL's range can't be read. */
  readonly question: SearchQuery | undefined;
  readonly onRange: (range: Params) => void;
}

export function TimeRange({ params: { since = '', until }, question, onRange }: TimeRangeProps): VNode {
  const [exact, setExact] = useState<Record<'From' | 'To', string>>();
  const [from, to] = [question?.since, question?.until].map(
    (time) => time && timeText(time.getTime() * 1000).replace('.000', ''),
  );
  const zone = zoneText(Number(question?.until ?? question?.since) * 1000);
  const value = Object.hasOwn(PRESETS, since) && !until ? since : 'given';
  const choose = (select: HTMLSelectElement): void => {
    if (select.value !== 'exact') return onRange({ since: select.value || undefined, until: undefined });
    setExact({ From: from?.replace(' ', 'T') ?? '', To: to?.replace(' ', 'T') ?? '' });
  };
  const apply = async (): Promise<void> => {
    const [start, end] = [exact!.From, exact!.To].map((local) => (local ? new Date(local).toISOString() : undefined));
    if (start !== undefined && end !== undefined && start >= end) throw new Error('"From" must be before "To".');
    setExact(undefined);
    onRange({ since: start, until: end });
  };
  return (
    <>
      <select aria-label="Time range" value={value} onChange={(event) => choose(event.currentTarget)}>
        {Object.entries(PRESETS).map(([preset, label]) => (
          <option value={preset}>{label}</option>
        ))}
        {value === 'given' && (
          <option value="given">
            {question ? `${from ?? 'The start'} to ${to ?? 'now'} (${zone})` : 'Invalid range'}
          </option>
        )}
        <option value="exact">Exact times…</option>
      </select>
      {exact && (
        <Dialog title="Time range" onClose={() => setExact(undefined)} action={{ label: 'Search', run: apply }}>
          <div class="row">
            {(['From', 'To'] as const).map((name) => (
              <label>
                <p>{name}</p>
                <input
                  type="datetime-local"
                  step="any"
                  min="1970-01-02T00:00"
                  max="2199-12-31T00:00"
                  value={exact[name]}
                  onInput={(event) => setExact({ ...exact, [name]: event.currentTarget.value })}
                />
              </label>
            ))}
          </div>
          <p class="muted">
            The time zone is {Intl.DateTimeFormat().resolvedOptions().timeZone}. Leave a time empty for an open end.
          </p>
        </Dialog>
      )}
    </>
  );
}
