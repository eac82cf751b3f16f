/** Shows a recent match as it is stored, and as a view's consumers would get it. The service has rewritten it. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { FilterCheck, SearchRecord } from '../../client/client.js';
import { withFoldedSchema } from '../../core/record/connect-envelope.js';
import { recordText } from '../parts/place.js';
import type { Load } from '../parts/use-load.js';
import { PayloadText } from '../records/record-text.js';
import { ValueText } from '../records/value-text.js';
import { valueAt } from '../records/values.js';

/** The most characters shown of the key, and of the headers. */
const LENGTH_SHOWN = 2000;

export function BeforeAndAfter({ check: { value, error } }: { check: Load<FilterCheck> }): VNode | null {
  const [turn, setTurn] = useState(0);
  if (value === undefined) return error ? null : <p class="loading">Rewriting the newest matches…</p>;
  const { records = [], has_random_secret } = value;
  const shown = records[turn % records.length];
  if (shown === undefined) return <p class="muted">There is no recent match to show before and after.</p>;
  return (
    <div>
      <div key={recordText(shown.before)} class="before-after">
        <Side title="As it is stored" record={shown.before} />
        <Side title="As consumers get it" record={shown.after} />
      </div>
      <p class="row muted">
        <span class="grow">
          Record {recordText(shown.before)}.{has_random_secret && ' Hashes here use a random secret.'}
        </span>
        {records.length > 1 && (
          <button type="button" class="quiet" onClick={() => setTurn(turn + 1)}>
            Another record
          </button>
        )}
      </p>
    </div>
  );
}

function Side({ title, record: whole }: { title: string; record: SearchRecord }): VNode {
  const { key_json: key, payload_json: payload } = whole;
  const record = {
    ...whole,
    ...(key && { key_json: withFoldedSchema(key) }),
    ...(payload && { payload_json: withFoldedSchema(payload) }),
  };
  return (
    <section aria-label={title} tabIndex={0}>
      <h3>{title}</h3>
      {(['record.key', 'headers'] as const).map((owner) => (
        <p class="mono">
          <span class="muted">{owner}</span>{' '}
          <ValueText value={valueAt(record, { owner, steps: [] })} length={LENGTH_SHOWN} />
        </p>
      ))}
      <PayloadText record={record} />
    </section>
  );
}
