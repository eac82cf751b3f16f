/** The panel that shows one record, and why it matched. It fetches the record, so a link needs only the position. */
import './records.css';
import type { VNode } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { FilterDefinition, SearchRecord } from '../../client/client.js';
import { Expression } from '../explain/expression.js';
import { currentAddress } from '../parts/address.js';
import { SignButton, Tabs } from '../parts/controls.js';
import { CopyButton } from '../parts/copy.js';
import { bytesText, zonedTimeText } from '../parts/format.js';
import { toRequestFields, type TopicLocation, recordText, searchHref } from '../parts/place.js';
import { saveFile } from '../parts/save-file.js';
import { useSession } from '../parts/session.js';
import { Empty, Loaded, Problem } from '../parts/states.js';
import { errorOf, useLoad } from '../parts/use-load.js';
import { PayloadText, StoredBytes } from './record-text.js';
import { RecordTree } from './record-tree.js';
import { extractHighlightRules } from './sought.js';
import { type Position, TopicReader } from './topic-reader.js';
import { type Picked, ValueMenu } from './value-menu.js';
import { Visible } from './value-text.js';
import { storedBytes } from './values.js';
import { WhyDialog } from './why-dialog.js';

interface RecordPanelProps extends Position {
  readonly place: TopicLocation;
  /** The panel explains this filter's result for the record, and highlights what the filter matches. */
  readonly filter: FilterDefinition | undefined;
  /** Called to show the previous or next record. */
  readonly onMove: (offset: number) => void;
  readonly onCondition: (condition: string) => void;
  readonly onColumn: (path: string) => void;
  readonly onClose: () => void;
}

/** The service reads payloads of up to 32 MiB, and their base64 is longer. */
const VALUE_BYTES_MAX = 64 * 1024 * 1024;
const TOO_LARGE =
  "The service doesn't read a record this large. Its operator can raise limits.max_payload_bytes to 32 MiB.";
const VERDICTS = {
  selected: 'The filter selects it',
  rejected: 'The filter rejects it',
  fault: "The filter can't evaluate it",
};

export function RecordPanel(props: RecordPanelProps): VNode {
  const { topic, partition, offset, filter, onMove, onCondition, onColumn, onClose } = props;
  const place = { ...props.place, topic: topic ?? props.place.topic };
  const sought = useMemo(() => extractHighlightRules(filter), [filter?.filter]);
  const reader = new TopicReader(useSession().winnow, place, filter);
  const which = JSON.stringify([place, partition, offset, filter?.codec]);
  const load = useLoad(
    (signal) => reader.read(props, 'true', { max_value_bytes: VALUE_BYTES_MAX, raw: true, signal }),
    [which],
  );
  const [form, setForm] = useState('Tree');
  const [picked, setPicked] = useState<Picked>();
  const [notice, setNotice] = useState<{ which: string; text: string; isError?: true }>();
  const shown = useRef<string>(undefined);
  useEffect(() => ((shown.current = which), () => (shown.current = undefined)), [which]);
  useEffect(() => {
    const onKeyDown = ({ key, defaultPrevented }: KeyboardEvent): void => {
      if (key === 'Escape' && !defaultPrevented && !document.querySelector(':popover-open, :modal')) onClose();
    };
    addEventListener('keydown', onKeyDown);
    return () => removeEventListener('keydown', onKeyDown);
  }, [onClose]);
  const move = async (side: 'previous' | 'next'): Promise<void> => {
    try {
      const to = await reader.neighbour(props, side);
      if (to === undefined) setNotice({ which, text: `The partition has no ${side} record.` });
      else if (shown.current === which) onMove(to);
    } catch (thrown) {
      setNotice({ which, text: errorOf(thrown).message, isError: true });
    }
  };
  const content = (record: SearchRecord): VNode => (
    <>
      <Facts record={record} place={place} />
      {filter && <Why {...{ place, partition, offset, filter }} />}
      <Tabs label="Form of the record" names={['Tree', 'JSON', 'Bytes']} value={form} onChoose={setForm} />
      {form === 'Tree' && <RecordTree record={record} sought={sought} onPick={setPicked} />}
      {form === 'JSON' && <PayloadText record={record} sought={sought} />}
      {form === 'Bytes' && (['key', 'payload'] as const).map((name) => <StoredBytes record={record} name={name} />)}
    </>
  );
  return (
    <aside class="record-panel" aria-label="Record">
      <div class="row">
        <h2 class="grow">
          {topic !== undefined && (
            <div>
              <Visible text={topic} />
            </div>
          )}
          Partition {partition}, offset {offset}
        </h2>
        <SignButton sign="←" label="Previous record" onClick={() => move('previous')} />
        <SignButton sign="→" label="Next record" onClick={() => move('next')} />
        <SignButton sign="✕" label="Close the record" onClick={onClose} />
      </div>
      <div key={which} class="stack">
        {notice?.which === which && (
          <p class={notice.isError ? 'note bad' : 'note'} role={notice.isError ? 'alert' : 'status'}>
            {notice.text}
          </p>
        )}
        <Loaded load={load}>
          {({ found, fault }) => {
            if (found !== undefined) return content(found);
            if (fault === 'too_large') return <p class="note warn">{TOO_LARGE}</p>;
            if (fault !== undefined) return <Problem error={new Error(fault)} retry={load.reload} />;
            return (
              <Empty title="There is no record at this offset">
                <p>It may be deleted, compacted or not committed. Try the previous or the next record.</p>
              </Empty>
            );
          }}
        </Loaded>
      </div>
      {picked && picked.record === load.value?.found && (
        <ValueMenu {...{ picked, reader, onCondition, onColumn }} onClose={() => setPicked(undefined)} />
      )}
    </aside>
  );
}

function Facts({ record, place }: { record: SearchRecord; place: TopicLocation }): VNode {
  const { partition, offset, payload_bytes: size, payload_json: json, payload_base64: stored, cut } = record;
  const { may_export: mayExport, kafka, grants } = useSession().me.info;
  const [asksWhy, setAsksWhy] = useState(false);
  // Only views can answer, and so not about the filtered group whose page this may be.
  const mayHaveViews = place.kind === 'broker' && place.name === kafka?.stream && currentAddress().screen !== 'group';
  const mayAskWhy = mayHaveViews && (grants?.permissions.some((one) => one.startsWith('filter:read:')) ?? true);
  const id = record.schema_id ?? record.schema_guid;
  const own = searchHref(place, { record: recordText(record) });
  const save = (content: BlobPart, ending: string): void =>
    saveFile(new File([content], `${place.topic}-${partition}-${offset}.${ending}`));
  return (
    <div>
      <p class="muted">
        {record.time === undefined ? 'No time' : zonedTimeText(record.timestamp)} ·{' '}
        {size === undefined ? 'Tombstone' : bytesText(size)}
        {record.schema !== undefined && [' · ', <Visible text={record.schema} />]}
        {id !== undefined && ` · schema ${id}`}
      </p>
      {cut && <p class="note warn">Only the start of this record is shown.</p>}
      <div class="record-actions">
        <CopyButton
          label="Copy link"
          text={currentAddress().screen === 'search' ? location.href : new URL(own, location.href).href}
        />
        {json !== undefined && <CopyButton label="Copy JSON" text={json} />}
        {mayExport && json !== undefined && (
          <button class="quiet" onClick={() => save(json, 'json')}>
            Save JSON
          </button>
        )}
        {mayExport && stored !== undefined && (
          <button class="quiet" onClick={() => save(storedBytes(record, 'payload_base64')!.bytes, 'bin')}>
            Save bytes
          </button>
        )}
        {mayAskWhy && (
          <button class="quiet" onClick={() => setAsksWhy(true)}>
            Who got it, and why?
          </button>
        )}
      </div>
      {asksWhy && <WhyDialog topic={place.topic} {...{ partition, offset }} onClose={() => setAsksWhy(false)} />}
    </div>
  );
}

function Why({
  place,
  partition,
  offset,
  filter,
}: Position & { place: TopicLocation; filter: FilterDefinition }): VNode {
  const { winnow } = useSession();
  const range = {
    ...toRequestFields(place),
    partition_id: partition,
    from_offset: offset,
    max_examined: 1,
    explain: true,
  };
  const load = useLoad(() => winnow.filters.preview(filter, range), [JSON.stringify([filter, range])]);
  return (
    <Loaded load={load}>
      {({ records }) => {
        const judged = records.find((one) => one.offset === offset);
        if (judged === undefined) return <p class="note">The filter's verdict is unavailable.</p>;
        const { verdict, fault, fault_detail: detail, explanation } = judged;
        return (
          <details open>
            <summary>
              <span class={`badge ${verdict === 'selected' ? 'good' : 'bad'}`}>{VERDICTS[verdict]}</span>
            </summary>
            {fault !== undefined && (
              <p>
                <Visible text={detail === undefined ? fault : `${fault}: ${detail}`} />
              </p>
            )}
            {explanation && <Expression filter={filter} root={explanation.root} />}
          </details>
        );
      }}
    </Loaded>
  );
}
