/**
 * The search screen. The URL holds its whole state, and only what is typed but not yet searched for is kept here.
 *
 * Parameters: those of the place, `partitions`, `q`, `as`, `codec`, `since`, `until`, `order`, `live`, `columns` (one
 * path on each line), `record` (`PARTITION:OFFSET`), and the panes `fields`, `conditions` and `explain`.
 */
import './search.css';
import type { VNode } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useReducer, useRef, useState } from 'preact/hooks';
import { ConditionRows } from '../conditions/condition-rows.js';
import { DeliverActions } from '../deliver/deliver-actions.js';
import { isViewAt } from '../deliver/target.js';
import { FieldList } from '../editor/field-list.js';
import { FilterEditor } from '../editor/filter-editor.js';
import { rememberFilter } from '../editor/recent-filters.js';
import { FilterReport } from '../explain/filter-report.js';
import { currentAddress, go, hrefOf, type Params } from '../parts/address.js';
import { Select } from '../parts/controls.js';
import { membersOf, type ShownPlace, placeOf, recordText } from '../parts/place.js';
import { useSession } from '../parts/session.js';
import { Empty, Problem } from '../parts/states.js';
import { errorOf, useLoad } from '../parts/use-load.js';
import { RecordPanel } from '../records/record-panel.js';
import { SidePanel } from '../records/side-panel.js';
import { SavedPicker } from '../saved/saved-list.js';
import { ViewBadge } from '../topics/view-badge.js';
import { Histogram } from './histogram.js';
import {
  expressionOf,
  filterOf,
  isLive,
  isPlainText,
  narrowed,
  questionOf,
  type FilterBoxText,
  typedAs,
} from './question.js';
import { Results } from './results.js';
import { SearchRun } from './run.js';
import { StatusLine } from './status-line.js';
import { isMistake, statusOf } from './status.js';
import { TakeAway } from './take-away.js';
import { TimeRange } from './time-range.js';

/** A change of one of these starts another search. */
const ASKED = ['partitions', 'q', 'as', 'codec', 'since', 'until', 'order', 'live'];

/** A link can name any number, and each costs a cell in every visible row. */
const COLUMNS_MAX = 100;

const ORDERS = Object.entries({ newest: 'Newest first', oldest: 'Oldest first' });

/** As in records.css. */
const NARROW = matchMedia('(width < 1000px)');

export function SearchScreen({ params }: { params: Params }): VNode {
  const { me } = useSession();
  const named = JSON.stringify(placeOf(params));
  const place = useMemo(() => placeOf(params), [named]);
  const partitions = params['partitions']?.split(',').map(Number);
  if (place !== undefined && me.maySearch({ ...membersOf(place), partitions }))
    return <TopicSearch key={named} place={place} params={params} />;
  return (
    <Empty title={place === undefined ? 'This link names no topic' : `You may not search ${place.topic}`}>
      {place && (
        <p>
          A search can show every record. So your key needs the scope <code>scan</code>, the permission to read this
          topic without a group, and a grant on the {place.kind} <code>{place.name}</code>. Ask whoever runs Winnow.
        </p>
      )}
      <a href={hrefOf('topics')}>Show the topics</a>
    </Empty>
  );
}

function change(changes: Params): void {
  go('search', { ...currentAddress().params, ...changes });
}

function TopicSearch({ place, params }: { place: ShownPlace; params: Params }): VNode {
  const session = useSession();
  const { winnow, capabilities } = session;
  const { q = '', as, codec, partitions } = params;
  const [draft, setDraft] = useState<FilterBoxText>({ q, as });
  const { run, error, submit } = useRun(place, params);
  useLayoutEffect(() => setDraft({ q, as }), [run, error]);
  useEffect(() => rememberFilter(place, q), [q]);
  const filter = useMemo(() => filterOf({ q, as }, codec), [q, as, codec]);
  const hasFilter = q.trim() !== '';
  const sample = useLoad(
    () => winnow.fields({ ...membersOf(place), ...(filter.codec && { codec: filter.codec }) }),
    [codec],
  );
  const isView = useLoad(() => isViewAt(session, place), []).value;
  const columns = useMemo(
    () => [...new Set(params['columns']?.split('\n'))].filter(Boolean).slice(0, COLUMNS_MAX),
    [params['columns']],
  );
  const [, partition, offset] = /^(\d{1,10}):(\d{1,16})$/.exec(params['record'] ?? '') ?? [];
  const selected = useMemo(
    () => (offset === undefined ? undefined : { partition: Number(partition), offset: Number(offset) }),
    [partition, offset],
  );
  const isNarrow = useIsNarrow();
  useSlashKey();
  useKeptFocus();
  // Lines of a file all have the time 0. That is remembered, so that the controls don't flicker with each search.
  const isTimeless = useRef(false);
  const lastBucket = run?.past.times?.buckets.at(-1);
  if (lastBucket !== undefined)
    isTimeless.current = lastBucket.timestamp === 0 && !run?.past.progress?.reached_timestamp;

  const status = run && statusOf(run, Date.now());
  const isText = isPlainText(draft);
  const onColumns = (paths: readonly string[]): void => change({ columns: paths.join('\n') || undefined });
  const onCondition = (condition: string): void => submit(narrowed(draft, condition));
  const onFilter = (text: string): void => submit(typedAs('filter', text));
  const onRange = (range: Params): void => submit(draft, { ...range, ...(range['until'] && { live: undefined }) });
  const isOpen = (name: string): boolean => (params[name] ?? (name === 'fields' && !isNarrow ? '1' : '0')) === '1';
  const pane = (name: string, label: string): VNode => (
    <button
      class="quiet"
      aria-pressed={isOpen(name)}
      onClick={() => change({ [name]: !isOpen(name) ? '1' : name === 'fields' && !isNarrow ? '0' : undefined })}
    >
      {label}
    </button>
  );
  const codecs = capabilities.codecs.filter((name) => name !== 'headers_only');
  const hasNoMatch = hasFilter && (status?.nothing === 'no match' || status?.nothing === 'unjudged');
  return (
    <div class="search">
      <div class="search-top">
        <div class="row">
          <h1 class="cut" title={place.topic}>
            {place.topic}
          </h1>
          {isView && <ViewBadge name={place.topic} />}
          <span class="muted cut grow">
            {place.stream === place.name ? place.name : `in ${place.stream} on ${place.name}`}
            {isView && ', as its consumers get it'}
          </span>
          <SavedPicker onPick={(picked) => submit(draft, picked)} />
          {run && <TakeAway question={run.question} columns={columns} />}
          {!isView && !isMistake((run?.live ?? run?.past)?.error) && <DeliverActions place={place} filter={filter} />}
        </div>
        <div class="search-box">
          <div class="grow">
            <FilterEditor
              text={draft.q}
              onChange={(text) => setDraft((last) => ({ q: text, as: text.trim() === '' ? undefined : last.as }))}
              onSubmit={(text) => submit({ ...draft, q: text })}
              place={place}
              sample={sample.value}
              isPlainText={isText}
            />
          </div>
          <button class="primary" onClick={() => submit(draft)}>
            Search
          </button>
        </div>
        <div class="row">
          {pane('fields', 'Fields')}
          {pane('conditions', 'Conditions')}
          {pane('explain', 'Explain')}
          <button
            class="quiet"
            aria-pressed={isText}
            disabled={draft.q.trim() === ''}
            onClick={() => submit(typedAs(isText ? 'filter' : 'text', draft.q))}
          >
            Plain text
          </button>
          <span class="muted cut grow">{isText && plainTextNote(draft.q)}</span>
          <div class="row">
            {partitions && (
              <button
                aria-label={`Search all partitions, not only ${partitions}`}
                onClick={() => submit(draft, { partitions: undefined })}
              >
                Partition {partitions} ✕
              </button>
            )}
            {(codec !== undefined || Boolean(sample.value?.undecoded.length)) && (
              <Select
                label="Codec"
                value={codec ?? 'auto'}
                choices={codecs.map((name) => [name, `Read as ${name}`])}
                onChoose={(name) => submit(draft, { codec: name === 'auto' ? undefined : name })}
              />
            )}
            {!isTimeless.current && <TimeRange params={params} question={run?.question} onRange={onRange} />}
            <Select
              label="Order"
              value={run?.question.order ?? 'newest'}
              choices={ORDERS}
              isDisabled={isLive(params)}
              onChoose={(order) => submit(draft, { order: order === 'oldest' ? order : undefined })}
            />
            <button
              aria-pressed={isLive(params)}
              onClick={() => submit(draft, isLive(params) ? { live: undefined } : { live: '1', until: undefined })}
            >
              Live
            </button>
          </div>
        </div>
      </div>
      {isOpen('conditions') && (
        <div class="search-pane">
          <ConditionRows
            text={expressionOf(draft)}
            onChange={(text) => setDraft(typedAs('filter', text))}
            onSubmit={onFilter}
            sample={sample.value}
          />
        </div>
      )}
      <div class="search-body">
        {isOpen('fields') && (
          <div class="search-fields">
            <FieldList sample={sample} columns={columns} onColumns={onColumns} onCondition={onCondition} />
          </div>
        )}
        <div class="search-results">
          {error && <Problem error={error} />}
          {run && !isTimeless.current && !status?.nothing && <Histogram run={run} onRange={onRange} />}
          {run && status && <StatusLine run={run} status={status} onAgain={() => submit({ q, as })} />}
          {(hasNoMatch || isOpen('explain')) && (
            <div class={run?.rows.length ? 'search-pane' : 'search-pane alone'} tabIndex={0}>
              <FilterReport
                place={place}
                filter={filter}
                isNoMatch={status?.nothing === 'no match'}
                onFilter={onFilter}
              />
            </div>
          )}
          {status?.nothing === 'empty' && (
            <Empty title="There are no records here">
              <p>
                {(params['since'] ?? params['until']) ? 'Choose a wider time range, or turn' : 'Turn'} on Live to wait
                for new ones.
              </p>
            </Empty>
          )}
          {run && (
            <Results
              run={run}
              place={place}
              filter={filter}
              columns={columns}
              onColumns={onColumns}
              selected={selected}
              onSelect={(record) => change({ record: record && recordText(record) })}
              onCondition={onCondition}
            />
          )}
        </div>
        {selected && (
          <SidePanel>
            <RecordPanel
              place={place}
              {...selected}
              filter={hasFilter || codec !== undefined ? filter : undefined}
              onMove={(to) => change({ record: recordText({ ...selected, offset: to }) })}
              onCondition={onCondition}
              onColumn={(path) => onColumns([...new Set([...columns, path])])}
              onClose={() => change({ record: undefined })}
            />
          </SidePanel>
        )}
      </div>
    </div>
  );
}

interface Running {
  readonly run?: SearchRun;
  /** Why the URL is no search. */
  readonly error?: Error;
}

/** Runs the search that the URL names. `submit` changes the URL, and searches again even if that is the same. */
function useRun(
  place: ShownPlace,
  params: Params,
): Running & { submit: (typed: FilterBoxText, changes?: Params) => void } {
  const { winnow } = useSession();
  const [round, again] = useReducer<number, void>((count) => count + 1, 0);
  const [, redraw] = useReducer<number, void>((count) => count + 1, 0);
  const running = useMemo((): Running => {
    try {
      const run = new SearchRun(winnow, questionOf(place, params, Date.now()), isLive(params), redraw);
      // A hidden tab gets no frames, so it holds no connection and no slot of the service.
      run.whenSeen = () => new Promise(requestAnimationFrame);
      return { run };
    } catch (thrown) {
      return { error: errorOf(thrown) };
    }
  }, [round, ...ASKED.map((name) => params[name])]);
  useEffect(() => {
    running.run?.resume();
    return () => running.run?.stop();
  }, [running]);
  const submit = ({ q, as }: FilterBoxText, changes?: Params): void => {
    change({ q: q || undefined, as, ...changes });
    again();
  };
  return { ...running, submit };
}

function useIsNarrow(): boolean {
  const [isNarrow, setNarrow] = useState(NARROW.matches);
  useEffect(() => {
    const update = (): void => setNarrow(NARROW.matches);
    NARROW.addEventListener('change', update);
    return () => NARROW.removeEventListener('change', update);
  }, []);
  return isNarrow;
}

/** A new search removes rows and buttons. If one of them had the focus, the table or the status line takes it. */
function useKeptFocus(): void {
  const focused = document.activeElement;
  useLayoutEffect(() => {
    if (focused?.isConnected !== false || document.activeElement !== document.body) return;
    const heirs = document.querySelectorAll<HTMLElement>('.search-status [role=status], .record-table');
    Array.from(heirs).at(-1)?.focus({ preventScroll: true });
  });
}

/** `/` moves the focus to the filter, unless the user is typing. The editor lives in a shadow root. */
function useSlashKey(): void {
  useEffect(() => {
    const listen = (event: KeyboardEvent): void => {
      const target = event.composedPath()[0] as HTMLElement;
      const isTyping = target.isContentEditable || target.closest('input, textarea, dialog') !== null;
      if (event.key !== '/' || event.ctrlKey || event.metaKey || isTyping) return;
      event.preventDefault();
      const root = document.querySelector('.search-box .filter-editor > div')?.shadowRoot;
      root?.querySelector<HTMLElement>('[role=textbox]')?.focus();
    };
    addEventListener('keydown', listen);
    return () => removeEventListener('keydown', listen);
  }, []);
}

/** `level:ERROR` is found in no JSON record. As a filter it is refused with the same in CEL. */
function plainTextNote(text: string): string {
  return /^\s*(?:not\s+|-)?[A-Za-z_@][\w@.-]*:(?!\/\/)/i.test(text)
    ? 'Finds this text within one value. For a field and its value, turn off Plain text.'
    : 'Finds this text in payloads, keys and headers, in any letter case.';
}
