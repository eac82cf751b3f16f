/** Edits the lists `keep`, `hide` and `hash` of a view, and offers the `keep` list that the service asks for. */
import type { VNode } from 'preact';
import { FIELD_LIST_NAMES, type FieldLists } from '../../core/options/filter-options.js';
import { withFutureFields } from './field-choice.js';
import type { FindingsState } from './findings.js';

interface ListsProps {
  readonly lists: FieldLists;
  /** Gets only the list that has changed. */
  readonly onChange: (lists: FieldLists) => void;
}

/** A list has one path for each line, so it has an empty path while the user begins a line. */
export function ListsEditor({ lists, onChange }: ListsProps): VNode {
  return (
    <div class="lists">
      {FIELD_LIST_NAMES.map((name) => (
        <label>
          <p>Paths to {name}</p>
          <textarea
            class="mono"
            rows={3}
            placeholder="One path per line"
            value={lists[name]?.join('\n') ?? ''}
            onInput={(event) => onChange({ [name]: event.currentTarget.value.split('\n') })}
          />
        </label>
      ))}
    </div>
  );
}

export function KeepOffer({ findings, lists, onChange }: ListsProps & { findings: FindingsState }): VNode | null {
  const asking = findings.value?.findings.filter(({ reason }) => reason === 'keep_missing' || reason === 'kept_whole');
  const [first] = asking ?? [];
  if (first === undefined) return null;
  const { keep, level, reason } = first;
  return (
    <div class="row">
      {keep && (
        <button type="button" onClick={() => onChange({ keep })}>
          Keep only today's fields
        </button>
      )}
      {level === 'mistake' && reason === 'keep_missing' && (
        <button type="button" onClick={() => onChange({ keep: withFutureFields(keep, lists) })}>
          Deliver every future field too
        </button>
      )}
    </div>
  );
}
