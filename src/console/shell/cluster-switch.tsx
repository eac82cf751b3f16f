/** Shows which broker or store the screen is about, and leads to the others. */
import type { VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { type Address, currentAddress, go } from '../parts/address.js';
import { Select } from '../parts/controls.js';
import { clusterOf, clusterParams, type ShownCluster } from '../parts/place.js';
import type { Session } from '../parts/session.js';
import { switchedSearch } from '../search/switched-search.js';
import { firstSource } from './landing.js';

/** Returns the screen's cluster, or undefined if it spans all. The topic list defaults to the last cluster used. */
export function useCluster({ screen, params }: Address, session: Session | undefined): ShownCluster | undefined {
  const last = useRef<ShownCluster>(undefined);
  const sources = session?.sources ?? [];
  const named = clusterOf(params);
  if (screen === 'topics' || screen === 'search') last.current = named ?? last.current;
  const usual = sources.find((one) => keyOf(one) === keyOf(last.current)) ?? (session && firstSource(session));
  // Put the cluster into the URL, so that a copied link and the Back button lead to the same one.
  useLayoutEffect(() => {
    const now = currentAddress();
    if (now.screen === 'topics' && clusterOf(now.params) === undefined && sources.length > 1)
      go('topics', { ...now.params, ...clusterParams(usual!) }, 'replace');
  });
  if (screen === 'views' || screen === 'view') return clusterOf({ broker: session?.me.info.kafka?.stream });
  if (screen === 'groups' || screen === 'filters') return undefined;
  return screen === 'topics' ? (named ?? usual) : named;
}

export function ClusterSwitch({
  shown,
  all,
}: {
  shown: ShownCluster | undefined;
  all: readonly ShownCluster[];
}): VNode | null {
  const listed = shown === undefined || all.some((one) => keyOf(one) === keyOf(shown)) ? all : [shown, ...all];
  if (listed.length < 2)
    return shown ? (
      <span class="cluster cut" title={keyOf(shown)}>
        {shown.name}
      </span>
    ) : null;
  const textOf = ({ kind, name }: ShownCluster): string =>
    listed.some((other) => other.name === name && other.kind !== kind) ? `${name} (${kind})` : name;
  const choices = listed.map((one) => [keyOf(one), textOf(one)] as const);
  return (
    <span class="cluster">
      <Select
        label="Cluster"
        value={keyOf(shown)}
        choices={shown ? choices : [['', 'All clusters'], ...choices]}
        onChoose={(key) => key && switchTo(listed.find((one) => keyOf(one) === key)!)}
      />
    </span>
  );
}

function switchTo(cluster: ShownCluster): void {
  const { screen, params } = currentAddress();
  if (screen === 'search') go('search', { ...switchedSearch(params), ...clusterParams(cluster) });
  else go('topics', { ...(screen === 'topics' && params), ...clusterParams(cluster) });
}

export function keyOf(cluster: ShownCluster | undefined): string {
  return cluster ? `${cluster.kind} ${cluster.name}` : '';
}
