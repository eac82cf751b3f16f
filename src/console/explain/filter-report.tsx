/** Reports what a filter does with a sample of a topic: match counts per condition, hints, warnings and cost. */
import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { FilterDefinition } from '../../client/client.js';
import { searchedText, textSearch } from '../cel/literals.js';
import { searchParamsOf, textOf } from '../deliver/definition.js';
import { FilterDiff, readDiff } from '../deliver/filter-diff.js';
import { EMPTY_SAMPLE, listSampleWarnings, type Preview, readPreview, sampleText } from '../deliver/sample.js';
import { FilterEditor } from '../editor/filter-editor.js';
import { currentAddress, hrefOf } from '../parts/address.js';
import { Dialog } from '../parts/dialog.js';
import { counted } from '../parts/format.js';
import { paramsOf, type TopicLocation, recordText } from '../parts/place.js';
import { useSession } from '../parts/session.js';
import { Loaded, Message, Notes } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import { withRegistry } from '../parts/with-registry.js';
import { escaped } from '../records/hidden.js';
import { Expression } from './expression.js';
import { findMark, type Mark, type ShownFunnelNode, withFix, removeCondition } from './funnel.js';
import { percent } from '../../core/figure.js';

interface FilterReportProps {
  readonly place: TopicLocation;
  readonly filter: FilterDefinition;
  /** True if a search has read its whole range without a match. The report then leads with why. */
  readonly isNoMatch?: boolean;
  /** Asks to search with another expression, such as one without the condition that rejects everything. */
  readonly onFilter?: (text: string) => void;
}

const COSTS = {
  headers: 'It is cheap, because it never reads a payload.',
  indexed: 'It reads every payload, and stays cheap among many filters.',
  decode: 'It reads and tests every payload.',
  heavy: 'It is costly, because it searches text or goes through lists.',
};

export function FilterReport(props: FilterReportProps): VNode {
  const { place, filter, isNoMatch } = props;
  const session = useSession();
  const requestKey = JSON.stringify([place, filter]);
  const report = useLoad(
    async (signal) => {
      const preview = await readPreview(session, place, filter);
      const findsRecords = async (text: string): Promise<boolean> => {
        signal.throwIfAborted();
        return (await readPreview(session, place, { ...filter, dialect: 'cel', filter: text })).matched > 0;
      };
      return { preview, mark: await findMark(celTextOf(filter), preview.funnel.root, findsRecords) };
    },
    [requestKey],
  );
  const title = isNoMatch ? 'Why nothing matched' : 'What the filter does';
  return (
    <section class="report stack" aria-label={title}>
      <h2>{title}</h2>
      <Loaded load={report}>{(value) => <Findings key={requestKey} {...props} {...value} />}</Loaded>
    </section>
  );
}

function celTextOf(filter: FilterDefinition): string {
  return filter.dialect === 'cel' ? textOf(filter) : '';
}

function Findings(props: FilterReportProps & { preview: Preview; mark: Mark | undefined }): VNode {
  const { place, filter, isNoMatch, onFilter, preview, mark } = props;
  const { examined, matched, funnel, hints = [], fixes = [], warnings = [] } = preview;
  const text = celTextOf(filter);
  if (examined === 0) return <Notes texts={[EMPTY_SAMPLE, ...listSampleWarnings(preview)]} />;
  if (text === 'true') return <p class="muted">Type a filter to see what each of its conditions does.</p>;
  const { partitions, from, to, key, latest } = currentAddress().params;
  const cause = [
    'time range',
    ...(key ? ['key'] : []),
    ...(partitions ? ['choice of partitions'] : []),
    ...((from ?? to) ? ['range of offsets'] : []),
  ].join(' or ');
  const likelyCause = latest
    ? 'they may be older records of their keys. Turn off Latest per key to see them.'
    : `its ${cause} is the likely cause. Try a wider one.`;
  const offer = (label: string, other: string | undefined): ComponentChildren =>
    onFilter && other && <button onClick={() => onFilter(other)}>{label}</button>;
  const phrase = searchedText(text);
  const bare = phrase.trim().replace(/^(["'])(.+)\1$/s, '$2');
  const words = bare.trim().split(/\s+/);
  const isMissingText = phrase !== '' && matched === 0;
  const marked = isMissingText ? undefined : mark?.node;
  return (
    <>
      <p>
        The sample is {sampleText(preview)} of {place.topic}.{' '}
        <b>{matched === 0 ? 'None matches.' : `${counted(matched, 'matches', 'match')}.`}</b>
        {isNoMatch && matched > 0 && ` The search found none, so ${likelyCause}`}
      </p>
      <Notes texts={listSampleWarnings(preview)} />
      {[...hints, ...warnings.map(({ hint }) => hint)].map((sentence, at) => {
        const fix = fixes.find(({ hint }) => hint === at);
        return (
          <div class="note warn">
            <Message text={escaped(sentence)} />
            {fix && offer('Search with this', withFix(text, fix))}
          </div>
        );
      })}
      {isMissingText ? (
        <p class="note">
          Plain text is looked for as one piece, in the values of the payload, the key and the headers. Names of fields,
          true, false and null aren't searched: test those with a condition.
          {bare !== phrase && offer('Search without the quotes or spaces around it', textSearch(bare))}
          {words.length > 1 && offer('Search for each word', words.map(textSearch).join(' && '))}
        </p>
      ) : (
        <Expression filter={filter} root={funnel.root} marked={funnel.root.children && marked} />
      )}
      {matched === 0 && /^[\w.]+ in [\w.]+$/.test(text) && (
        <p class="note">
          <span>
            This was read as a filter, because <code>in</code> is an operator.
          </span>
          {offer('Search for it as text', textSearch(text))}
        </p>
      )}
      {marked && (
        <div class="row">
          <p>
            {marked === funnel.root ? 'The filter' : 'The marked condition'} rejects{' '}
            {counted(marked.rejected, 'record')}
            <Examples {...props} of={marked} />
            {mark?.hasOtherCause && ' Even without it, no record of the sample matches.'}
          </p>
          {offer('Search without it', removeCondition(text, funnel.root, marked))}
        </div>
      )}
      {funnel.unjudged.map((group) => (
        <p>
          The filter can't evaluate {counted(group.records, 'record')} (<code>{group.reason}</code>)
          <Examples {...props} of={group} />
        </p>
      ))}
      {matched > 0 && <DeliveryCost {...props} />}
      {!isMissingText && <Comparison {...props} text={text} />}
    </>
  );
}

/** Ends a sentence with links to records. */
function Examples({ place, filter, of }: FilterReportProps & { of: Pick<ShownFunnelNode, 'example_places'> }): VNode {
  const { screen, params } = currentAddress();
  const own = { ...paramsOf(place), ...searchParamsOf(filter) };
  const records = (of.example_places ?? []).slice(0, 3).map(recordText);
  const links = records.map((record, at) => {
    const href = hrefOf('search', { ...(screen === 'search' ? params : own), record });
    return [at === 0 ? ', such as ' : ', ', <a href={href}>{record}</a>];
  });
  return <>{links}.</>;
}

/** The share of records and bytes that consumers would get, and the cost of finding them. */
function DeliveryCost({ place, filter }: FilterReportProps): VNode {
  const session = useSession();
  const costSummary = useLoad(async () => {
    const [{ both, neither }, { cost }] = await Promise.all([
      readDiff(session, { place, before: filter, after: filter }),
      withRegistry(place, (named) => session.winnow.filters.validate({ ...filter, ...named })),
    ]);
    const records = percent(both.count, both.count + neither.count);
    const bytes = percent(both.bytes, both.bytes + neither.bytes);
    return `The filter delivers ${records} of the sampled records, and ${bytes} of their uncompressed bytes. ${COSTS[cost.class]}`;
  }, []);
  return <Loaded load={costSummary}>{(sentences) => <p class="muted">{sentences}</p>}</Loaded>;
}

function Comparison({ place, filter, text }: FilterReportProps & { text: string }): VNode {
  const [isOpen, setOpen] = useState(false);
  const [typed, setTyped] = useState(text);
  const [other, setOther] = useState<string>();
  return (
    <div>
      <button onClick={() => setOpen(true)}>Compare with another filter</button>
      {isOpen && (
        <Dialog title="Compare with another filter" isWide onClose={() => setOpen(false)}>
          <FilterEditor label="Other filter" text={typed} onChange={setTyped} onSubmit={setOther} place={place} />
          {other === typed ? (
            <FilterDiff
              place={place}
              before={filter}
              after={{ ...(text !== '' && filter), dialect: 'cel', filter: other.trim() || 'true' }}
            />
          ) : (
            <p class="muted">Change it and press Enter to see which records would come and go.</p>
          )}
        </Dialog>
      )}
    </div>
  );
}
