/** Marks a topic's name as that of a view. It leads to the view's screen if the caller may see that. */
import type { VNode } from 'preact';
import { hrefOf } from '../parts/address.js';
import { useSession } from '../parts/session.js';

/** A placeholder for the source topic. No topic has this name, so only a grant on all topics covers it. */
const ANY_BASE = '?';

export function ViewBadge({ name }: { name: string }): VNode {
  // The view's source topic and privacy aren't known here, so assume the case that needs the most permissions.
  if (!useSession().me.onView(name, ANY_BASE, { private: true }).see) return <span class="badge">view</span>;
  return (
    <a class="badge" href={hrefOf('view', { name })} title="Its filter and consumers">
      view
    </a>
  );
}
