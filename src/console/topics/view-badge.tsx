/** Marks a topic's name as that of a view. It leads to the view's screen if the caller may see that. */
import type { VNode } from 'preact';
import { hrefOf } from '../parts/address.js';
import { useSession } from '../parts/session.js';

export function ViewBadge({ name }: { name: string }): VNode {
  // The base isn't known here, and a private view takes no right on it.
  if (!useSession().me.onView(name, name).see) return <span class="badge">view</span>;
  return (
    <a class="badge" href={hrefOf('view', { name })} title="Its filter and consumers">
      view
    </a>
  );
}
