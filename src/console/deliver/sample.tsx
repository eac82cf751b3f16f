/** Previews what a filter would deliver of a topic's newest records, and what happens to those it can't evaluate. */
import './deliver.css';
import type { ComponentChildren, VNode } from 'preact';
import type { FilterDefinition, SavedFilters } from '../../client/client.js';
import { Fold, Select } from '../parts/controls.js';
import { countText, counted, heldBackText, reasonsText, sumOf, tornText } from '../parts/format.js';
import { toRequestFields, type TopicLocation } from '../parts/place.js';
import { type Session, useSession } from '../parts/session.js';
import { Notes } from '../parts/states.js';
import type { Load } from '../parts/use-load.js';
import { forSample, type FaultPolicyName, hasPassPolicy, policyOf } from './definition.js';
import { percent } from '../../core/figure.js';

export type Preview = Awaited<ReturnType<SavedFilters['preview']>>;
type Read = Pick<Preview, 'examined' | 'stop' | 'fault' | 'sample' | 'torn_bytes'>;

export const EMPTY_SAMPLE = 'The sample has no record to try the filter on.';

const POLICY_CHOICES = Object.entries({
  stop: 'Stop its partition until someone skips it',
  drop: 'Leave it out, and count it',
  pass: 'Deliver it',
});
const ONLY_CANDIDATES =
  "A malformed record counts only if it may match. If its bytes show that it can't, it is rejected unparsed.";
const POLICY_EFFECTS = { stop: 'would stop a partition', drop: 'would be left out', pass: 'would be delivered' };

export function rangeOf({ me }: Session, place: TopicLocation | undefined): ReturnType<typeof toRequestFields> {
  if (place === undefined) throw new Error("The console doesn't know which broker or store has the records.");
  if (!me.maySearch(toRequestFields(place))) throw new Error(`You may not search ${place.topic}.`);
  return toRequestFields(place);
}

export async function readPreview(
  session: Session,
  place: TopicLocation | undefined,
  of: FilterDefinition,
): Promise<Preview> {
  const range = { ...rangeOf(session, place), max_records: 0 };
  return readSample(() => session.winnow.filters.preview(forSample(session, of), range));
}

/**
 * Reads a sample once more if its time ran out, because it then lacks the very newest records. On a busy machine, the
 * first try shares its 10 s with the search, the list of fields and the checks that the page has just started.
 */
export async function readSample<Sample extends Read>(read: () => Promise<Sample>): Promise<Sample> {
  const first = await read();
  if (first.stop !== 'deadline') return first;
  const second = await read().catch(() => first);
  return second.examined < first.examined ? first : second;
}

export function sampleText({ examined, sample }: Read): string {
  if (!sample?.is_whole) return counted(examined, 'recent record');
  return examined === 1 ? 'the only record' : `all ${counted(examined, 'record')}`;
}

/** Returns a warning for each way in which a sample is incomplete, such as a timeout or an unreadable partition. */
export function listSampleWarnings({ stop, fault, sample, torn_bytes: torn }: Read): (string | false | undefined)[] {
  const at = `${sample?.stopped_in?.partition ?? 0}:${fault?.offset ?? '?'}`;
  const [problem, ...more] = sample?.problems ?? [];
  return [
    fault && `The sample ends early, because record ${at} stops the filter (${fault.detail ?? fault.reason}).`,
    stop === 'deadline' && 'The sample ends early, because its time ran out. It may lack the newest records.',
    problem && `The sample lacks ${counted(1 + more.length, 'partition')}: ${problem.detail}`,
    sample?.held_back && heldBackText(sample.held_back.length),
    torn !== undefined && tornText(torn),
  ];
}

interface DeliveryPreviewProps {
  readonly filter: FilterDefinition;
  readonly isView: boolean;
  readonly preview: Load<Preview> | undefined;
  /** The hints that the dialog shows elsewhere. */
  readonly told: readonly string[];
  /**
   * True if the dialog also shows a filter diff, which already gives the share of matches and the sample's warnings.
   */
  readonly isCompared?: boolean;
  /** Called when the user picks a fault policy. If undefined, the dropdown isn't shown. */
  readonly onPolicy: ((policy: FaultPolicyName) => void) | undefined;
  /** Extra text for the collapsed "Details" section. */
  readonly children?: ComponentChildren;
}

export function DeliveryPreview(props: DeliveryPreviewProps): VNode {
  const { filter, isView, preview, told, isCompared = false, onPolicy, children } = props;
  const { value, error } = preview ?? {};
  const policy = policyOf(useSession(), filter);
  const parsesAll = hasPassPolicy(filter) || (filter.validate ?? (isView ? 'candidates' : 'all')) === 'all';
  return (
    <>
      {error && <Notes texts={[`The filter wasn't tried on records. ${error.message}`]} />}
      {value && <Delivered preview={value} policy={policy ?? 'drop'} {...{ parsesAll, told, isCompared }} />}
      {preview && !value && !error && <p class="loading">Trying the filter on the newest records…</p>}
      {policy && onPolicy && (
        <label class="row">
          If the filter can't evaluate a record
          <Select value={policy} choices={POLICY_CHOICES} onChoose={onPolicy} />
        </label>
      )}
      <Fold title="Details">
        {children}
        <p>
          A filter can't evaluate a record that it can't read, such as malformed JSON.{' '}
          {policy && !parsesAll && ONLY_CANDIDATES}
        </p>
      </Fold>
    </>
  );
}

interface DeliveredProps extends Pick<DeliveryPreviewProps, 'told' | 'isCompared'> {
  readonly preview: Preview;
  readonly policy: FaultPolicyName;
  readonly parsesAll: boolean;
}

/** A sample parses every record, so it may count broken ones that the consumer's filter would never parse. */
function Delivered({ preview, policy, parsesAll, told, isCompared }: DeliveredProps): VNode {
  const { examined, matched, dropped, unevaluated_count: passed, left_out = {}, hints = [], warnings = [] } = preview;
  const reasons = reasonsText(left_out);
  const rejected = sumOf(Object.values(left_out)) - dropped;
  const fates = [
    dropped > 0 && `${parsesAll || policy !== 'stop' ? '' : 'at most '}${countText(dropped)} ${POLICY_EFFECTS[policy]}`,
    passed > 0 && `${countText(passed)} ${POLICY_EFFECTS.pass}`,
    rejected > 0 && `${countText(rejected)} would be left out for a wrong type or codec`,
  ].filter(Boolean);
  const newHints = [...warnings.map(({ hint }) => hint), ...hints].filter((hint) => !told.includes(hint));
  const why = reasons && ` (${reasons})`;
  const unjudged = fates.length > 0 && `The filter can't evaluate some sampled records${why}: ${fates.join(', and ')}.`;
  if (isCompared) return <Notes texts={[unjudged, ...newHints]} />;
  return (
    <>
      {examined === 0 ? (
        <p>{EMPTY_SAMPLE}</p>
      ) : (
        <p>
          It delivers <b>{percent(matched + passed, examined)}</b> of the sample: {countText(matched + passed)} of{' '}
          {sampleText(preview)}.
        </p>
      )}
      <Notes texts={[unjudged, ...listSampleWarnings(preview), ...newHints]} />
    </>
  );
}
