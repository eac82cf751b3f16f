/** The shell of the console: it signs in to the service, and shows the screen that the URL names. */
import './shell.css';
import type { VNode } from 'preact';
import { useEffect, useErrorBoundary, useLayoutEffect } from 'preact/hooks';
import { WinnowError } from '../../client/client.js';
import { GroupScreen, ViewScreen } from '../groups/detail-screens.js';
import { GroupsScreen, ViewsScreen } from '../groups/groups-screen.js';
import { type Address, hrefOf, type Params, type Screen, useAddress } from '../parts/address.js';
import { clusterParams } from '../parts/place.js';
import { SessionContext, UI_KEY_NAME } from '../parts/session.js';
import { Empty, Loaded, Problem } from '../parts/states.js';
import { errorOf, useLoad } from '../parts/use-load.js';
import { FilterScreen, FiltersScreen } from '../saved/filter-screens.js';
import { carriedToTopics } from '../search/scope.js';
import { SearchScreen } from '../search/search-screen.js';
import { TopicsScreen } from '../topics/topics-screen.js';
import { ClusterSwitch, keyOf, useCluster } from './cluster-switch.js';
import { connect, isUnauthenticated } from './connect.js';
import { advancedScreen, redirectToStartScreen } from './landing.js';
import { type Login, useLogin } from './login.js';
import { NoRights } from './no-rights.js';
import { SignIn } from './sign-in.js';
import { takeKey } from './stored-key.js';

/** The navigation's sections. Most people need only the first two. */
const SECTIONS = { topics: 'Search', views: 'Views', groups: 'Advanced' } as const;

const SCREENS: Record<Screen, { section: keyof typeof SECTIONS; Shown: (props: { params: Params }) => VNode }> = {
  topics: { section: 'topics', Shown: TopicsScreen },
  search: { section: 'topics', Shown: SearchScreen },
  views: { section: 'views', Shown: ViewsScreen },
  view: { section: 'views', Shown: ViewScreen },
  groups: { section: 'groups', Shown: GroupsScreen },
  group: { section: 'groups', Shown: GroupScreen },
  filters: { section: 'groups', Shown: FiltersScreen },
  filter: { section: 'groups', Shown: FilterScreen },
};

export function App(): VNode {
  const { login, setLogin, signIn, signOut } = useLogin();
  const address = useAddress();
  const { screen, params } = address;
  const hasSecret = params['secret'] !== undefined;
  useEffect(() => void (hasSecret && setLogin({ key: takeKey() })), [hasSecret]);
  const session = useLoad(async () => login && connect(login, () => setLogin({ ...login })), [login]);
  const section = screenNamed(screen)?.section;
  const subject = params['name'] ?? params['group'] ?? params['topic'] ?? (section && SECTIONS[section]);
  const { error, value } = session;
  const isRefused = isUnauthenticated(error);
  const caller = login?.signOn?.name ?? value?.me.info.name;
  // Somebody whose token the service can't check now must be able to sign out, and paste a key.
  const isUnchecked = login?.key !== undefined && error instanceof WinnowError && error.code === 'unavailable';
  const maySignOut = isUnchecked || (!isRefused && caller !== undefined && caller !== UI_KEY_NAME);
  const hidesFilters = value?.me.info.has_catalog && !value.me.may('filter:read');
  const isConnected = value !== undefined && 'winnow' in value;
  useLayoutEffect(() => void (isConnected && redirectToStartScreen(value)), [value]);
  const cluster = useCluster(address, isConnected ? value : undefined);
  const advanced = isConnected ? advancedScreen(value.me) : undefined;
  const hrefs: Params = {
    topics: hrefOf('topics', screen === 'search' ? carriedToTopics(params) : {}),
    views: hrefOf('views'),
    groups: advanced && hrefOf(advanced),
  };
  // The cluster comes first, because a narrow tab cuts the end off.
  const tabTitle = [cluster?.name, subject, 'Winnow'].filter(Boolean).join(' · ');
  useEffect(() => void (document.title = tabTitle), [tabTitle]);
  return (
    <>
      <header class="top row">
        <img src="icon.svg" alt="" width="16" height="16" />
        <b>Winnow</b>
        {isConnected && <ClusterSwitch shown={cluster} all={value.sources} />}
        <nav class="row grow" aria-label="Sections">
          {isConnected &&
            Object.entries(SECTIONS).map(
              ([name, title]) =>
                hrefs[name] && (
                  <a key={name} href={hrefs[name]} aria-current={name === section ? 'page' : undefined}>
                    {title}
                  </a>
                ),
            )}
        </nav>
        <a href="../docs">API</a>
        {maySignOut && (
          <button class="quiet cut" onClick={signOut}>
            Sign out <span class="caller">{caller}</span>
          </button>
        )}
      </header>
      {advanced === 'groups' && section === 'groups' && !hidesFilters && <AdvancedLinks screen={screen} />}
      <main>
        {isRefused ? (
          <SignIn refusal={refusalOf(login!, error)} onKey={signIn} />
        ) : (
          <Loaded load={session}>
            {(connected) =>
              'winnow' in connected ? (
                <SessionContext.Provider value={connected}>
                  <Content
                    key={`${screen} ${subject} ${section === 'topics' && keyOf(cluster)}`}
                    screen={screen}
                    params={{ ...params, ...(cluster && clusterParams(cluster)) }}
                  />
                </SessionContext.Provider>
              ) : (
                <NoRights notice={connected.me.info.notice!} params={params} />
              )
            }
          </Loaded>
        )}
      </main>
    </>
  );
}

function AdvancedLinks({ screen }: { screen: string }): VNode {
  const isFilters = screen.startsWith('filter');
  return (
    <nav class="top row" aria-label="Advanced">
      <a href={hrefOf('groups')} aria-current={isFilters ? undefined : 'page'}>
        Groups
      </a>
      <a href={hrefOf('filters')} aria-current={isFilters ? 'page' : undefined}>
        Saved filters
      </a>
    </nav>
  );
}

/** Says why the sign-in screen shows, unless it is simply the first visit. */
function refusalOf({ key, signOn, trouble }: Login, { message }: Error): string | undefined {
  if (signOn !== undefined) return signOn.trouble ?? `The service refuses the identity provider's token. ${message}`;
  return key ? message : trouble;
}

function screenNamed(name: string): (typeof SCREENS)[Screen] | undefined {
  return Object.hasOwn(SCREENS, name) ? SCREENS[name as Screen] : undefined;
}

/** A screen that throws is replaced, since half of a screen could look like a result. */
function Content({ screen, params }: Address): VNode {
  const [thrown, retry] = useErrorBoundary((fault) => reportError(fault));
  const Shown = screenNamed(screen)?.Shown;
  if (thrown !== undefined) return <Problem error={errorOf(thrown)} retry={retry} />;
  if (Shown !== undefined) return <Shown params={params} />;
  return (
    <Empty title="This link leads nowhere">
      <a href={hrefOf('topics')}>Show the topics</a>
    </Empty>
  );
}
