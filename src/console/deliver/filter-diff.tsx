/** Shows which of a topic's newest records consumers would gain and lose if one filter replaced another. */
import type { VNode } from 'preact';
import type { FilterDefinition, SavedFilters } from '../../client/client.js';
import { hidesFields } from '../../core/options/filter-options.js';
import { withFoldedSchema } from '../../core/record/connect-envelope.js';
import { percent } from '../../core/figure.js';
import { bytesText, counted, countText } from '../parts/format.js';
import { type TopicLocation, recordText, searchHref } from '../parts/place.js';
import { type Session, useSession } from '../parts/session.js';
import { Notes } from '../parts/states.js';
import { type Load, useLoad } from '../parts/use-load.js';
import { TopicReader } from '../records/topic-reader.js';
import { Visible } from '../records/value-text.js';
import { EVERY_RECORD, forSample, listsOf, searchParamsOf } from './definition.js';
import { listSampleWarnings, rangeOf, readSample, sampleText } from './sample.js';

export type Diff = Awaited<ReturnType<SavedFilters['diff']>>;

/** Each example record costs a search request, and only a few fit the dialog. */
const EXAMPLES_SHOWN = 3;
/** Bytes fetched and characters shown of an example. In Kafka Connect's JSON, kilobytes of schema precede the data. */
const [EXAMPLE_BYTES, EXAMPLE_LENGTH] = [16_384, 400];

/** A filter that is undefined delivers every record. */
interface FilterDiffProps {
  readonly place: TopicLocation | undefined;
  readonly before: FilterDefinition | undefined;
  readonly after: FilterDefinition | undefined;
}

export async function readDiff(session: Session, { place, before, after }: FilterDiffProps): Promise<Diff> {
  const range = rangeOf(session, place);
  return readSample(() => session.winnow.filters.diff(forSample(session, before), forSample(session, after), range));
}

export function FilterDiff(props: FilterDiffProps): VNode {
  const session = useSession();
  return <ShownDiff {...props} diff={useLoad(() => readDiff(session, props), [JSON.stringify(props)])} />;
}

interface ShownDiffProps extends FilterDiffProps {
  readonly diff: Load<Diff>;
  /** Also gives examples of what both filters deliver. */
  readonly showsKept?: boolean;
  readonly showsShare?: boolean;
  /** Warnings about what another sample of the same records missed. They are shown in one note with this sample's. */
  readonly moreGaps?: ReturnType<typeof listSampleWarnings> | undefined;
}

export function ShownDiff({ place, before, after, diff, showsKept, showsShare, moreGaps = [] }: ShownDiffProps): VNode {
  if (diff.error) return <Notes texts={[`It is unknown which records would come and go. ${diff.error.message}`]} />;
  if (!diff.value || !place) return <p class="loading">Comparing the newest records…</p>;
  const { examined, only_a, only_b, both } = diff.value;
  const gaps = [...new Set([...listSampleWarnings(diff.value), ...moreGaps])].filter(Boolean).join(' ');
  if (examined === 0) return <Notes texts={[`The sample has no record to compare the filters on. ${gaps}`]} />;
  return (
    <section class="stack" aria-label="Records that would come and go">
      <p>
        Of {sampleText(diff.value)} in {place.topic}, both filters deliver {countText(both.count)}.
        {showsShare && ` The new one delivers ${percent(both.count + only_b.count, examined)}.`}
      </p>
      <Notes texts={[gaps]} />
      {showsKept && <Side verb="stay" part={both} place={place} filter={after} />}
      <Side verb="come" part={only_b} place={place} filter={after} />
      <Side verb="go" part={only_a} place={place} filter={before} />
    </section>
  );
}

interface SideProps {
  readonly verb: 'stay' | 'come' | 'go';
  readonly part: Diff['both'];
  readonly place: TopicLocation;
  /** The filter that delivers these records. */
  readonly filter: FilterDefinition | undefined;
}

function Side({ verb, part, place, filter = EVERY_RECORD }: SideProps): VNode {
  const { winnow } = useSession();
  const examples = (part.example_places ?? []).slice(0, EXAMPLES_SHOWN);
  const texts = useLoad(async () => {
    // The stored text would suggest that consumers get the hidden fields.
    if (hidesFields(listsOf(filter))) return examples.map(() => 'Open it to see the stored record.');
    const reader = new TopicReader(winnow, place, filter);
    const all: string[] = [];
    for (const { partition = 0, offset } of examples) {
      const { found } = await reader.read({ partition, offset }, 'true', { max_value_bytes: EXAMPLE_BYTES });
      const json = found?.payload_json ?? found?.cut?.['payload'];
      all.push(json ? withFoldedSchema(json).slice(0, EXAMPLE_LENGTH) : 'Open the record to see it.');
    }
    return all;
  }, [part]);
  const about = `${bytesText(part.bytes)} uncompressed${part.count > examples.length ? ', for example:' : ''}`;
  const search = searchParamsOf(filter);
  return (
    <div class={`diff-side ${part.count > 0 ? verb : ''}`}>
      <h3>
        {counted(part.count, 'record')} would {verb} {part.count > 0 && <span class="muted">{about}</span>}
      </h3>
      {examples.map(recordText).map((record, index) => (
        <p class="mono">
          <a href={searchHref(place, { ...search, record })} target="_blank" rel="opener">
            {record}
          </a>
          <span class="cut">
            <Visible text={texts.value?.[index] ?? texts.error?.message ?? '…'} />
          </span>
        </p>
      ))}
    </div>
  );
}
