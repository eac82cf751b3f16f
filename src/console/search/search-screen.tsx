/** The search screen. */
import './search.css';
import type { VNode } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { ConditionRows } from '../conditions/condition-rows.js';
import { DeliverActions } from '../deliver/deliver-actions.js';
import { FieldList } from '../editor/field-list.js';
import { FilterEditor } from '../editor/filter-editor.js';
import { FilterReport } from '../explain/filter-report.js';
import { go, type Params } from '../parts/address.js';
import { membersOf, placeOf } from '../parts/place.js';
import { useSession } from '../parts/session.js';
import { Loaded } from '../parts/states.js';
import { listOf, useLoad } from '../parts/use-load.js';
import { RecordPanel } from '../records/record-panel.js';
import { RecordTable } from '../records/record-table.js';
import { expressionOf, isPlainText, narrowed } from './question.js';

export function SearchScreen({ params }: { params: Params }): VNode {
  const { winnow } = useSession();
  const place = useMemo(() => placeOf(params)!, [JSON.stringify(placeOf(params))]);
  const { q = '', as } = params;
  const [text, setText] = useState(q);
  useEffect(() => setText(q), [q]);
  const change = (changes: Params): void => go('search', { ...params, ...changes });
  const expression = expressionOf(q, as);
  const filter = useMemo(() => ({ dialect: 'cel', filter: expression || 'true' }), [expression]);
  const sample = useLoad(() => winnow.fields(membersOf(place)), [place]);
  const found = useLoad(
    (signal) =>
      listOf(
        winnow.search({
          ...membersOf(place),
          filter,
          order: 'newest',
          limit: 1000,
          max_value_bytes: 4096,
          signal,
          onProblem() {},
        }),
      ),
    [place, filter],
  );
  const columns = useMemo(() => params['columns']?.split('\n') ?? [], [params['columns']]);
  const onColumns = (paths: readonly string[]): void => change({ columns: paths.join('\n') || undefined });
  const submit = (typed: string): void => change({ q: typed });
  const onCondition = (condition: string): void => submit(narrowed(expressionOf(text, as), condition));
  const [partition, offset] = params['record']?.split(':').map(Number) ?? [];
  const selected = partition === undefined || offset === undefined ? undefined : { partition, offset };
  const toggle = (name: string, label: string): VNode => (
    <button aria-pressed={name in params} onClick={() => change({ [name]: name in params ? undefined : '1' })}>
      {label}
    </button>
  );
  const fields = sample.value?.fields;
  const isNoMatch = found.value?.length === 0;
  return (
    <div class="search">
      <div class="row">
        <h1 class="grow">{place.topic}</h1>
        {toggle('conditions', 'Conditions')}
        {toggle('explain', 'Explain')}
        <DeliverActions place={place} filter={filter} />
      </div>
      <FilterEditor
        text={text}
        onChange={setText}
        onSubmit={submit}
        place={place}
        fields={fields}
        isPlainText={isPlainText(text, as)}
      />
      {'conditions' in params && (
        <ConditionRows text={expressionOf(text, as)} onChange={setText} onSubmit={submit} fields={fields} />
      )}
      <div class="search-body">
        <div class="search-fields">
          <FieldList sample={sample} columns={columns} onColumns={onColumns} onCondition={onCondition} />
        </div>
        <div class="search-results">
          {(isNoMatch || 'explain' in params) && (
            <FilterReport place={place} filter={filter} isNoMatch={isNoMatch} onFilter={submit} />
          )}
          <Loaded load={found}>
            {(records) => (
              <RecordTable
                records={records}
                columns={columns}
                onColumns={onColumns}
                selected={selected}
                onSelect={(record) => change({ record: `${record.partition}:${record.offset}` })}
                onCondition={onCondition}
              />
            )}
          </Loaded>
        </div>
        {selected && (
          <div class="search-panel">
            <RecordPanel
              place={place}
              {...selected}
              filter={expression === '' ? undefined : filter}
              onMove={(to) => change({ record: `${partition}:${to}` })}
              onCondition={onCondition}
              onColumn={(path) => onColumns([...new Set([...columns, path])])}
              onClose={() => change({ record: undefined })}
            />
          </div>
        )}
      </div>
    </div>
  );
}
