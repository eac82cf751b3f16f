/** The frame of the console: it connects to the service, and shows the screen that the URL names. */
import './shell.css';
import type { VNode } from 'preact';
import { Winnow } from '../../client/client.js';
import { GroupScreen, ViewScreen } from '../groups/detail-screens.js';
import { GroupsScreen } from '../groups/groups-screen.js';
import { type Params, useAddress } from '../parts/address.js';
import { SessionContext } from '../parts/session.js';
import { Loaded } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import { FilterScreen, FiltersScreen } from '../saved/filter-screens.js';
import { SearchScreen } from '../search/search-screen.js';

const SCREENS: Record<string, (props: { params: Params }) => VNode> = {
  search: SearchScreen,
  groups: GroupsScreen,
  view: ViewScreen,
  group: GroupScreen,
  filters: FiltersScreen,
  filter: FilterScreen,
};

export function App(): VNode {
  const { screen, params } = useAddress();
  const session = useLoad(async () => {
    const address = new URL('..', location.href).href;
    const winnow = new Winnow({ address });
    return { winnow, address, me: await winnow.me(), capabilities: await winnow.capabilities() };
  }, []);
  const Shown = SCREENS[screen] ?? GroupsScreen;
  return (
    <>
      <header class="top row">
        <b>Winnow</b>
      </header>
      <main>
        <Loaded load={session}>
          {(value) => (
            <SessionContext.Provider value={value}>
              <Shown params={params} />
            </SessionContext.Provider>
          )}
        </Loaded>
      </main>
    </>
  );
}
