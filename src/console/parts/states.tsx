/** What a screen shows in place of its content: while it loads, if it is empty, and if it has failed. */
import type { ComponentChildren, VNode } from 'preact';
import type { Load } from './use-load.js';

export function Problem({ error, retry }: { error: Error; retry?: () => void }): VNode {
  return (
    <div class="note bad" role="alert">
      <span>{error.message}</span>
      {retry && <button onClick={retry}>Try again</button>}
    </div>
  );
}

export function Empty({ title, children }: { title: string; children?: ComponentChildren }): VNode {
  return (
    <div class="empty">
      <h2>{title}</h2>
      {children}
    </div>
  );
}

export function Loaded<T>({ load, children }: { load: Load<T>; children: (value: T) => ComponentChildren }): VNode {
  if (load.error !== undefined) return <Problem error={load.error} retry={load.reload} />;
  return load.value === undefined ? <p class="loading">Loading…</p> : <>{children(load.value)}</>;
}
