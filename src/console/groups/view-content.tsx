/** What a view's screen says about the records that its consumers get. */
import type { VNode } from 'preact';
import type { ViewStatus } from '../../client/client.js';
import { type HidingOptions, tableFormOf } from '../../core/options/filter-options.js';
import { LEAVING_ROW, LEAVING_ROW_EFFECTS } from '../deliver/table-choice.js';
import { tenantText } from '../deliver/target.js';
import { hrefOf } from '../parts/address.js';
import { bytesText } from '../parts/format.js';
import { toRequestFields, searchHref, type TopicLocation } from '../parts/place.js';
import { useSession } from '../parts/session.js';
import { Notes, Remark } from '../parts/states.js';
import { Visible } from '../records/value-text.js';

const VERBS: Readonly<Record<string, string>> = {
  keep: 'Keeps only',
  hide: 'Hides',
  hash: 'Hashes',
  hash_context: 'Shares its hashes only with views of the context',
};

export function HiddenFields({ view, hiding }: { view: ViewStatus; hiding: HidingOptions }): VNode {
  return (
    <>
      <div>
        {Object.entries(hiding).map(([option, value]) => (
          <p>
            {VERBS[option]}{' '}
            <code>
              <Visible text={[value].flat().join(', ')} />
            </code>
          </p>
        ))}
      </div>
      <Notes
        texts={[!view.private && `The view isn't private, so its consumers can read all fields in ${view.topic}.`]}
      />
    </>
  );
}

export function TenantAndTable({ view: { tenant, revision, warnings, byte_rate } }: { view: ViewStatus }): VNode {
  const form = revision && tableFormOf(revision.beside);
  return (
    <>
      {form && <p>{`${LEAVING_ROW} ${LEAVING_ROW_EFFECTS[form]}.`}</p>}
      {byte_rate && <p>Each replica sends its consumers at most {bytesText(byte_rate)} a second.</p>}
      {tenant && <Remark text={tenantText(tenant)} />}
      <Notes texts={[warnings?.find(({ reason }) => reason === 'tenant_left')?.hint]} />
    </>
  );
}

export function FaultsOf({ name }: { name: string }): VNode {
  return (
    <>
      It delivers the records that the view <a href={hrefOf('view', { name })}>{name}</a> can't read or rewrite. They
      come as they are stored, with nothing hidden, and with the reason in the header <code>winnow.fault</code>.
    </>
  );
}

/** Links to a search of the view. Unless the view is private, that also needs permission on its source topic. */
export function RecordsLink({ view }: { view: ViewStatus }): VNode | null {
  const { me } = useSession();
  const locateTopic = (topic: string): TopicLocation => ({
    kind: 'broker',
    name: view.stream,
    stream: view.stream,
    topic,
  });
  const needed = view.private ? [view.name] : [view.name, view.topic];
  if (!needed.every((topic) => me.maySearch(toRequestFields(locateTopic(topic))))) return null;
  return (
    <a class="button" href={searchHref(locateTopic(view.name))}>
      Show its records
    </a>
  );
}
