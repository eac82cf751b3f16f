/**
 * The search screen. The URL holds its whole state, and only what is typed but not yet searched for is kept here.
 *
 * URL parameters: the topics (scope.ts), `QUERY_PARAMS`, `columns` (one path on each line), `split` (the histogram's field),
 * `record` (`PARTITION:OFFSET`) with its `record_topic` if there are several topics, `switched` (switched-search.tsx),
 * and the panes `fields`, `conditions` and `explain`.
 */
import './search.css';
import type { VNode } from 'preact';
import { useEffect, useImperativeHandle, useLayoutEffect, useMemo, useReducer, useRef, useState } from 'preact/hooks';
import type { TopicEntry } from '../../client/client.js';
import { grantsToSearch, roleToSearch } from '../../core/access/advice.js';
import { hasGap } from '../cel/tokens.js';
import { ConditionRows } from '../conditions/condition-rows.js';
import { FieldList } from '../counts/field-list.js';
import { Histogram, isSpread } from '../counts/histogram.js';
import { pathsToCount, splitPaths } from '../counts/listed-fields.js';
import { useCounts } from '../counts/use-counts.js';
import { useSample } from '../counts/use-sample.js';
import { DeliverActions, isOffered } from '../deliver/deliver-actions.js';
import type { DeliveryKind } from '../deliver/names.js';
import { FilterEditor } from '../editor/filter-editor.js';
import { rememberFilter } from '../editor/recent-filters.js';
import { FilterReport } from '../explain/filter-report.js';
import { currentAddress, go, hrefOf, type Params } from '../parts/address.js';
import { toRequestFields, type TopicLocation, recordText } from '../parts/place.js';
import { useSession } from '../parts/session.js';
import { Empty, Problem } from '../parts/states.js';
import { errorOf, useLoad } from '../parts/use-load.js';
import { isLine } from '../records/columns.js';
import { RecordPanel } from '../records/record-panel.js';
import { SidePanel } from '../records/side-panel.js';
import { SavedPicker } from '../saved/saved-list.js';
import { ViewBadge } from '../topics/view-badge.js';
import {
  expressionOf,
  filterOf,
  isLive,
  isPlainText,
  narrowed,
  buildSearchQuery,
  type FilterBoxText,
  typedAs,
} from './question.js';
import { Results } from './results.js';
import { SearchRun } from './run.js';
import { namesOf, locateTopic, scopeOf, type SearchScope } from './scope.js';
import { SearchOptions } from './search-options.js';
import { StatusLine } from './status-line.js';
import { isFilterError, statusOf } from './status.js';
import { DRAFT, SwitchedSearch } from './switched-search.js';
import { ExportActions } from './take-away.js';
import { TopicPicker } from './topic-picker.js';

/** Without these, a search selects every record. */
const NARROWING = ['q', 'partitions', 'from', 'to', 'since', 'until', 'key', 'latest'];

/** A change of one of these starts another search. */
const QUERY_PARAMS = [...NARROWING, 'as', 'codec', 'cel1', 'order', 'live'];

/** A link can name any number of columns, and each costs a cell in every visible row. */
const COLUMNS_MAX = 100;

/** As in records.css. */
const NARROW = matchMedia('(width < 1000px)');

export function SearchScreen({ params }: { params: Params }): VNode {
  const { me } = useSession();
  const named = JSON.stringify(scopeOf(params));
  const scope = useMemo(() => scopeOf(params), [named]);
  if (scope !== undefined && params['switched']) return <SwitchedSearch key={named} scope={scope} params={params} />;
  const partitions = params['partitions']?.split(',').map(Number);
  if (
    scope !== undefined &&
    ('topics' in scope ? me.mayBrowse() : me.maySearch({ ...toRequestFields(scope), partitions }))
  )
    return <ScopeSearch key={named} scope={scope} params={params} />;
  return (
    <Empty title={scope === undefined ? 'This link names no topic' : `You may not search ${namesOf(scope).join(', ')}`}>
      {scope && <RequiredRole scope={scope} />}
      <a href={hrefOf('topics')}>Show the topics</a>
    </Empty>
  );
}

function RequiredRole({ scope }: { scope: SearchScope }): VNode {
  const source = { stream: scope.stream, ...('topic' in scope && { topic: scope.topic }) };
  const place = { source, [scope.kind]: scope.name };
  return (
    <p>
      A search can show every record. So you need the role <code>{roleToSearch(place)}</code>, or the grants{' '}
      <code>{grantsToSearch(place).join(' ')}</code>. Ask whoever runs Winnow.
    </p>
  );
}

function change(changes: Params): void {
  go('search', { ...currentAddress().params, ...changes });
}

function ScopeSearch({ scope, params }: { scope: SearchScope; params: Params }): VNode {
  const session = useSession();
  const { q = '', as, codec, cel1, split } = params;
  const place = 'topic' in scope ? scope : undefined;
  const [draft, setDraft] = useState<FilterBoxText>({ q, as });
  useImperativeHandle(DRAFT, () => draft, [draft]);
  const [isFolded, setFolded] = useState(true);
  const [isAdvanced, setAdvanced] = useState(false);
  const { run, error, submit } = useRun(scope, params);
  useLayoutEffect(() => setDraft({ q, as }), [run, error]);
  useEffect(() => place && rememberFilter(place, q), [q]);
  const filter = useMemo(() => filterOf({ q, as }, codec, cel1), [q, as, codec, cel1]);
  const hasFilter = q.trim() !== '';
  const sample = useSample(scope, run?.rows ?? [], filter.codec);
  const [opened, setOpened] = useState<readonly string[]>([]);
  const paths = useMemo(() => pathsToCount(sample.value, opened), [sample.value, opened]);
  const splits = useMemo(() => splitPaths(sample.value), [sample.value]);
  const shown = useCounts(run, { paths, split }, (sample.value ?? sample.error) !== undefined);
  const entry = useTopicEntry(place);
  const isView = entry?.is_view === true;
  const columns = useMemo(
    () => [...new Set(params['columns']?.split('\n'))].filter(Boolean).slice(0, COLUMNS_MAX),
    [params['columns']],
  );
  const selected = useMemo(() => selectedOf(params), [params['record'], params['record_topic']]);
  // In a search of several topics, each record names its own topic, which overrides this one.
  const defaultTopic = useMemo(() => locateTopic(scope, namesOf(scope)[0]!), []);
  const isNarrow = useIsNarrow();
  useSlashKey();
  useKeptFocus();
  // What the records of a file lack is remembered, so that the controls don't flicker with each search.
  const [isTimeless, isKeyless] = [useRef(false), useRef(false)];
  if (place && run?.rows.length) {
    isTimeless.current = run.rows.every(({ timestamp }) => Number(timestamp) === 0);
    isKeyless.current = isTimeless.current || run.rows.every(isLine);
  }

  const status = run && statusOf(run, Date.now());
  const isText = isPlainText(draft);
  const isOutdated = draft.q !== q || draft.as !== as;
  const onColumns = (chosen: readonly string[]): void => change({ columns: chosen.join('\n') || undefined });
  const onCondition = (condition: string): void => submit(narrowed(draft, condition));
  const onFilter = (text: string): void => submit(typedAs('filter', text));
  const isUnfinished = hasGap(expressionOf(draft));
  const applyRows = (event: Event): void => {
    event.preventDefault();
    onFilter(expressionOf(draft));
  };
  const onRange = (range: Params): void =>
    submit(draft, { ...range, live: isLive({ ...params, ...range }) ? '1' : undefined });
  const isOpen = (name: string): boolean => (params[name] ?? (name === 'fields' && !isNarrow ? '1' : '0')) === '1';
  const pane = (name: string, label: string): VNode => (
    <button
      class={name === 'fields' || isOpen(name) ? 'quiet' : 'quiet optional'}
      aria-pressed={isOpen(name)}
      onClick={() => change({ [name]: !isOpen(name) ? '1' : name === 'fields' && !isNarrow ? '0' : undefined })}
    >
      {label}
    </button>
  );
  const mayDeliver = place !== undefined && !isView && !isFilterError((run?.live ?? run?.past)?.error);
  const deliveries = (...wanted: DeliveryKind[]): VNode | false => {
    const kinds = mayDeliver ? wanted.filter((kind) => isOffered(session, kind, place)) : [];
    return kinds.length > 0 && <DeliverActions kinds={kinds} place={place!} filter={filter} isOutdated={isOutdated} />;
  };
  const advanced = deliveries('saved', 'group');
  const hasNothing = run === undefined || (run.rows.length === 0 && ['ended', 'failed'].includes(run.past.phase));
  const hasNoMatch = hasFilter && (status?.nothing === 'no match' || status?.nothing === 'unjudged');
  return (
    <div class="search">
      <div class={isFolded ? 'search-top folded' : 'search-top'}>
        <div class="row">
          <TopicPicker scope={scope} onPick={(topics) => submit(draft, topics)} />
          {isView && <ViewBadge name={entry.topic} />}
          <span class="muted cut grow search-aside">
            {scope.stream === scope.name ? scope.name : `in ${scope.stream} on ${scope.name}`}
            {isView && ', as its consumers get it'}
          </span>
          <button class="search-more" aria-expanded={!isFolded} onClick={() => setFolded(!isFolded)}>
            {isFolded ? 'More' : 'Less'}
          </button>
          <div class="row search-actions optional">
            {run && (
              <ExportActions
                question={run.question}
                columns={columns}
                isLive={isLive(params)}
                onOpen={() => isOutdated && submit(draft)}
              />
            )}
            {(advanced || session.me.may('filter:read')) && (
              <button class="quiet" aria-pressed={isAdvanced} onClick={() => setAdvanced(!isAdvanced)}>
                Advanced
              </button>
            )}
            {deliveries('view')}
          </div>
        </div>
        {isAdvanced && (
          <div class="row search-advanced optional">
            <SavedPicker onPick={(picked) => submit(draft, picked)} />
            {advanced}
          </div>
        )}
        <div class="search-box">
          <div class="grow">
            <FilterEditor
              text={draft.q}
              onChange={(text) => setDraft((last) => ({ q: text, as: text.trim() === '' ? undefined : last.as }))}
              onSubmit={(text) => submit({ ...draft, q: text })}
              place={place}
              sample={sample.value}
              isPlainText={isText}
              hint='Any text, or a filter such as status == "paid" && total > 100'
            />
          </div>
          <button class="primary" onClick={() => submit(draft)}>
            Search
          </button>
        </div>
        <div class="row">
          {pane('fields', 'Fields')}
          {pane('conditions', 'Conditions')}
          {place && pane('explain', 'Explain')}
          <button
            class="quiet optional"
            aria-pressed={isText}
            disabled={draft.q.trim() === ''}
            onClick={() => submit(typedAs(isText ? 'filter' : 'text', draft.q))}
          >
            Plain text
          </button>
          <span class="muted cut grow search-aside">{isText && plainTextNote(draft.q)}</span>
          <SearchOptions
            params={params}
            question={run?.question}
            partitionCount={entry?.partition_count}
            isTimeless={isTimeless.current}
            isKeyless={isKeyless.current}
            hasUndecoded={Boolean(sample.value?.undecoded.length)}
            onChange={onRange}
          />
        </div>
      </div>
      {entry?.is_compacted && params['latest'] !== '1' && (
        <p class="note">
          This topic is compacted, but may still hold older records of a key.
          <button onClick={() => onRange({ latest: '1' })}>Only the latest</button>
        </p>
      )}
      {isOpen('conditions') && (
        <form class="search-pane" onSubmit={applyRows}>
          <ConditionRows
            text={expressionOf(draft)}
            onChange={(text) => setDraft(typedAs('filter', text))}
            sample={sample.value}
          >
            <button disabled={isUnfinished}>Apply</button>
          </ConditionRows>
        </form>
      )}
      <div class="search-body">
        {isOpen('fields') && (
          <div class="search-fields">
            <FieldList
              sample={sample}
              shown={hasNothing ? undefined : shown}
              isUnfiltered={NARROWING.every((name) => !params[name])}
              onCount={(path) => paths.includes(path) || setOpened([...opened, path])}
              columns={columns}
              onColumns={onColumns}
              onCondition={onCondition}
            />
          </div>
        )}
        <div class="search-results">
          {error && <Problem error={error} />}
          {!hasNothing && shown && !isTimeless.current && (split !== undefined || isSpread(shown)) && (
            <Histogram
              shown={shown}
              question={run.question}
              split={split}
              splits={splits}
              onSplit={(path) => change({ split: path })}
              onRange={onRange}
            />
          )}
          {run && status && <StatusLine run={run} status={status} onAgain={() => submit({ q, as })} />}
          {place && (hasNoMatch || isOpen('explain')) && (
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
              place={defaultTopic}
              filter={filter}
              columns={columns}
              onColumns={onColumns}
              selected={selected}
              onSelect={(record) => change({ record: record && recordText(record), record_topic: record?.topic })}
              onCondition={onCondition}
            />
          )}
        </div>
        {selected && (
          <SidePanel>
            <RecordPanel
              place={defaultTopic}
              {...selected}
              filter={hasFilter || codec !== undefined ? filter : undefined}
              onMove={(to) => change({ record: recordText({ ...selected, offset: to }) })}
              onCondition={onCondition}
              onColumn={(path) => onColumns([...new Set([...columns, path])])}
              onClose={() => change({ record: undefined, record_topic: undefined })}
            />
          </SidePanel>
        )}
      </div>
    </div>
  );
}

function selectedOf(params: Params): { topic?: string; partition: number; offset: number } | undefined {
  const [, partition, offset] = /^(\d{1,10}):(\d{1,16})$/.exec(params['record'] ?? '') ?? [];
  if (offset === undefined) return undefined;
  const position = { partition: Number(partition), offset: Number(offset) };
  if (params['topic'] !== undefined) return position;
  return params['record_topic'] === undefined ? undefined : { topic: params['record_topic'], ...position };
}

function useTopicEntry(place: TopicLocation | undefined): TopicEntry | undefined {
  const { winnow } = useSession();
  return useLoad(async () => {
    if (place === undefined) return undefined;
    const { kind, name, stream, topic } = place;
    // Only a broker tells whether it compacts a topic, and that comes with the offsets.
    const [entry] = await Array.fromAsync(winnow.topics({ kind, name }, { stream, topic, offsets: kind === 'broker' }));
    return entry;
  }, []).value;
}

interface Running {
  readonly run?: SearchRun;
  /** Why the URL's parameters aren't a valid search. */
  readonly error?: Error;
}

/** Runs the search that the URL names. `submit` changes the URL, and searches again even if that is the same. */
function useRun(
  scope: SearchScope,
  params: Params,
): Running & { submit: (typed: FilterBoxText, changes?: Params) => void } {
  const { winnow } = useSession();
  const [round, again] = useReducer<number, void>((count) => count + 1, 0);
  const [, redraw] = useReducer<number, void>((count) => count + 1, 0);
  const running = useMemo((): Running => {
    try {
      const run = new SearchRun(winnow, buildSearchQuery(scope, params, Date.now()), isLive(params), redraw);
      // A hidden tab gets no animation frames, so its live search pauses and frees its connection and scan slot.
      run.waitUntilVisible = () => new Promise(requestAnimationFrame);
      return { run };
    } catch (thrown) {
      return { error: errorOf(thrown) };
    }
  }, [round, ...QUERY_PARAMS.map((name) => params[name])]);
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
    const focusTargets = document.querySelectorAll<HTMLElement>('.search-status [role=status], .record-table');
    Array.from(focusTargets).at(-1)?.focus({ preventScroll: true });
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

/** Text like `level:ERROR` occurs in no JSON record. Run as a filter, it gets an error that suggests the CEL for it. */
function plainTextNote(text: string): string {
  return /^\s*(?:not\s+|-)?[A-Za-z_@][\w@.-]*:(?!\/\/)/i.test(text)
    ? 'Finds this text within one value. For a field and its value, turn off Plain text.'
    : 'Finds this text in payloads, keys and headers, in any letter case.';
}
