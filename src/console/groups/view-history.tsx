/** The changes of a view, newest first. They have the numbers that `winnow view undo` and `rewind` take. */
import type { VNode } from 'preact';
import type { ViewStatus } from '../../client/client.js';
import { definitionOf } from '../deliver/definition.js';
import { TextChange } from '../deliver/revisions.js';
import { zonedTimeText } from '../parts/format.js';
import { useSession } from '../parts/session.js';
import { Loaded } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import { Visible } from '../records/value-text.js';

export function History({ view: { name, changed_at } }: { view: ViewStatus }): VNode {
  const { winnow } = useSession();
  const load = useLoad(async () => (await winnow.view(name).history()).changes.toReversed(), [name, changed_at]);
  return (
    <Loaded load={load}>
      {(changes) => (
        <ol class="revisions bare">
          {changes.map(({ number, at_micros, author, definition, rewind, after_gap }, at) => {
            const before = changes[at + 1]?.definition;
            return (
              <li>
                <p>
                  <b>Change {number}</b> <Visible text={zonedTimeText(at_micros) + (author ? ` by ${author}` : '')} />
                </p>
                {rewind && <Visible text={`${rewind.group} was taken back to change ${rewind.to_change}.`} />}
                {!rewind && definition && (
                  <TextChange before={before && definitionOf(before)} after={definitionOf(definition)} />
                )}
                {after_gap && <p class="muted">Other filters may have run before this one.</p>}
              </li>
            );
          })}
        </ol>
      )}
    </Loaded>
  );
}
