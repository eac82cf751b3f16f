/** Lists saved filters by name: on a screen of their own, and in a dialog of the search screen. */
import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { FilterObject } from '../../client/client.js';
import { definitionOf, searchParamsOf } from '../deliver/definition.js';
import { go, hrefOf, type Params } from '../parts/address.js';
import { FindBox } from '../parts/controls.js';
import { Dialog } from '../parts/dialog.js';
import { agoText } from '../parts/format.js';
import { useSession } from '../parts/session.js';
import { Empty, Loaded } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import { type Saved, savedFilters, withLatest } from './saved-filter.js';

/** Rows per page. Each row costs a request for its filter's text. */
const PAGE = 20;

export const NO_SEARCH = 'The console searches only with CEL, without listed schemas or a "pass" policy.';

export function FiltersScreen({ params }: { params: Params }): VNode {
  const { me } = useSession();
  // An API key that has `filter:read` only on some groups would get an empty list.
  if (me.info.has_catalog && !me.may('filter:read'))
    return (
      <Empty title="You may not see saved filters">
        That needs the role owner:*/* or operator:*/*, or filter:read:*/*/*.
      </Empty>
    );
  return (
    <div class="page stack">
      <h1>Saved filters</h1>
      <SavedList
        params={params}
        onParams={(next) => go('filters', next, next['before'] ? 'push' : 'replace')}
        name={({ filter }) => <a href={hrefOf('filter', { id: String(filter.id) })}>{filter.name}</a>}
      />
    </div>
  );
}

/** `onPick` gets the parameters of a search with the filter's latest revision. */
export function SavedPicker({ onPick }: { onPick: (params: Params) => void }): VNode | null {
  const [params, setParams] = useState<Params>();
  if (!useSession().me.may('filter:read')) return null;
  const name = ({ filter, latest }: Saved): VNode => {
    const search = searchParamsOf(definitionOf(latest));
    const pick = (): void => {
      setParams(undefined);
      onPick(search!);
    };
    return search ? <button onClick={pick}>{filter.name}</button> : <span title={NO_SEARCH}>{filter.name}</span>;
  };
  return (
    <>
      <button type="button" class="quiet" onClick={() => setParams({})}>
        Saved filters
      </button>
      {params && (
        <Dialog title="Search with a saved filter" isWide onClose={() => setParams(undefined)}>
          <SavedList params={params} onParams={setParams} name={name} />
        </Dialog>
      )}
    </>
  );
}

interface ListProps {
  readonly params: Params;
  readonly onParams: (params: Params) => void;
  readonly name: (saved: Saved) => ComponentChildren;
}

function SavedList({ params: { q = '', before }, onParams, name }: ListProps): VNode {
  const { winnow } = useSession();
  const load = useLoad(async () => {
    const filters: FilterObject[] = [];
    for await (const filter of savedFilters(winnow, q, before === undefined ? undefined : Number(before)))
      if (filters.push(filter) > PAGE) break;
    const rows = await Promise.all(filters.slice(0, PAGE).map((filter) => withLatest(winnow, filter)));
    return { rows, next: filters.length > PAGE ? String(rows.at(-1)!.filter.id) : undefined };
  }, [q, before]);
  const narrow = (text: string): void => onParams({ q: text || undefined });
  const { rows, next } = load.value ?? {};
  return (
    <>
      <FindBox label="Find by name" text={q} onText={narrow} />
      <Loaded load={load}>
        {(page) => (
          <table class="cards" aria-label="Saved filters, each with its latest revision">
            <tbody>
              {page.rows.map(({ filter, latest }) => (
                <tr key={filter.id}>
                  <th scope="row">
                    {name({ filter, latest })} {filter.state === 'archived' && <span class="badge">archived</span>}
                  </th>
                  <td class="cut mono saved-text">{latest.filter_text}</td>
                  <td class="figure muted">{agoText(latest.created_at_micros)}</td>
                </tr>
              ))}
            </tbody>
          </table>
        )}
      </Loaded>
      {rows?.length === 0 && (
        <Empty title={q === '' ? 'No saved filters' : 'No saved filter has such a name'}>
          <p>
            Search a topic, and press "Advanced" and "Save filter". Several groups and views can then run the same
            filter.
          </p>
        </Empty>
      )}
      <div class="row">
        {before && <button onClick={() => narrow(q)}>Newest</button>}
        {next && <button onClick={() => onParams({ q, before: next })}>Older</button>}
      </div>
    </>
  );
}
