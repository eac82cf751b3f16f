/** What a filter would deliver of a topic's newest records, and what happens to those that it can't judge. */
import './deliver.css';
import type { VNode } from 'preact';
import type { FilterDefinition, SavedFilters } from '../../client/client.js';
import { counted, countText, shareText } from '../parts/format.js';
import { membersOf, type Place } from '../parts/place.js';
import { type Session, useSession } from '../parts/session.js';
import type { Load } from '../parts/use-load.js';
import { forSample, policyOf } from './definition.js';

export type Preview = Awaited<ReturnType<SavedFilters['preview']>>;
type Read = Pick<Preview, 'examined' | 'stop' | 'fault' | 'sample'>;

const POLICIES: Readonly<Record<string, readonly [choice: string, outcome: string]>> = {
  stop: ['Stop its partition until someone skips it', 'would stop a partition'],
  drop: ['Leave it out, and count it', 'would be left out'],
  pass: ['Deliver it', 'would be delivered'],
};

export function rangeOf({ me }: Session, place: Place | undefined): ReturnType<typeof membersOf> {
  if (place === undefined) throw new Error("The console doesn't know which broker or store has the records.");
  if (!me.maySearch(membersOf(place))) throw new Error(`You may not search ${place.topic}.`);
  return membersOf(place);
}

export async function readPreview(session: Session, place: Place | undefined, of: FilterDefinition): Promise<Preview> {
  return session.winnow.filters.preview(forSample(session, of), { ...rangeOf(session, place), max_records: 0 });
}

export function sampleText({ examined, sample }: Read): string {
  if (!sample?.is_whole) return counted(examined, 'recent record');
  return examined === 1 ? 'the only record' : `all ${counted(examined, 'record')}`;
}

export function Notes({ texts }: { texts: readonly (string | false | undefined)[] }): VNode {
  return <>{[...new Set(texts)].map((text) => text && <p class="note warn">{text}</p>)}</>;
}

/** Says where a sample has less than it should. */
export function gapsOf({ stop, fault, sample }: Read): (string | false | undefined)[] {
  const at = `${sample?.stopped_in?.partition ?? 0}:${fault?.offset ?? '?'}`;
  const [problem, ...more] = sample?.problems ?? [];
  return [
    fault && `The sample ends early, because record ${at} stops the filter (${fault.detail ?? fault.reason}).`,
    stop === 'deadline' && 'The sample ends early, because its time ran out.',
    problem && `The sample lacks ${counted(1 + more.length, 'partition')}: ${problem.detail}`,
  ];
}

export interface OutlookProps {
  readonly filter: FilterDefinition;
  readonly preview: Load<Preview> | undefined;
  /** Without it, the policy can't be chosen. */
  readonly onPolicy: ((policy: NonNullable<FilterDefinition['fault_policy']>) => void) | undefined;
}

export function Outlook({ filter, preview, onPolicy }: OutlookProps): VNode {
  const { value, error } = preview ?? {};
  const policy = policyOf(useSession(), filter);
  return (
    <>
      {policy && onPolicy && (
        <label class="labelled">
          If the filter can't judge a record, such as broken JSON
          <select value={policy} onChange={(event) => onPolicy(event.currentTarget.value as 'stop')}>
            {Object.entries(POLICIES).map(([name, [choice]]) => (
              <option value={name}>{choice}</option>
            ))}
          </select>
        </label>
      )}
      {error && <Notes texts={[`The filter wasn't tried on records. ${error.message}`]} />}
      {value && <Delivered preview={value} policy={policy ?? 'drop'} />}
      {preview && !value && !error && <p class="muted">Trying the filter on the newest records…</p>}
    </>
  );
}

function Delivered({ preview, policy }: { preview: Preview; policy: string }): VNode {
  const { examined, matched, dropped, unevaluated_count: passed, left_out = {}, hints = [], warnings = [] } = preview;
  const reasons = Object.entries(left_out).map(([reason, count]) => `${countText(count)} ${reason}`);
  const rejected = Object.values(left_out).reduce((sum, count) => sum + count, 0) - dropped;
  const fates = [
    dropped > 0 && `${countText(dropped)} ${POLICIES[policy]![1]}`,
    passed > 0 && `${countText(passed)} ${POLICIES['pass']![1]}`,
    rejected > 0 && `${countText(rejected)} would be left out for a wrong type or codec`,
  ].filter(Boolean);
  const why = reasons.length > 0 ? ` (${reasons.join(', ')})` : '';
  const but = dropped > 0 && policy === 'stop' ? " A view passes over broken records that can't match." : '';
  const unjudged =
    fates.length > 0 && `The filter can't judge some sampled records${why}: ${fates.join(', and ')}.${but}`;
  return (
    <>
      {examined === 0 ? (
        <p>The sample has no record to try the filter on.</p>
      ) : (
        <p>
          It delivers <b>{shareText(matched + passed, examined)}</b> of the sample: {countText(matched + passed)} of{' '}
          {sampleText(preview)}.{!unjudged && !preview.fault && ' It can judge them all.'}
        </p>
      )}
      <Notes texts={[unjudged, ...gapsOf(preview), ...warnings.map(({ hint }) => hint), ...hints]} />
    </>
  );
}
