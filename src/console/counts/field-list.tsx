/** The fields of a sample, with their types and their most frequent values among a search's matches. */
import './counts.css';
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { FieldsReply, TopValue } from '../../client/client.js';
import { withoutSchemaFields } from '../../core/record/connect-envelope.js';
import { percent } from '../../core/figure.js';
import { fieldsOf, type KnownField, typesOf } from '../cel/fields.js';
import { otherThan, presenceOf, ZERO_VALUE } from '../cel/paths.js';
import { FindBox, moveFocus, SignButton } from '../parts/controls.js';
import { countText, counted, heldBackText, sumOf, tornText } from '../parts/format.js';
import { Loaded, Notes } from '../parts/states.js';
import { escaped } from '../records/hidden.js';
import { Coverage } from './coverage.js';
import { type FieldFigures, figuresOf, isCountable, isLikeId, leadingFields, TOPIC_PATH } from './listed-fields.js';
import type { ShownCounts } from './use-counts.js';
import type { FieldSample } from './use-sample.js';

interface FieldListProps {
  readonly sample: FieldSample;
  /** Undefined if the search has ended without a match. The sample's values then help to write a better filter. */
  readonly shown: ShownCounts | undefined;
  /** True if the search selects every record of one topic. */
  readonly isUnfiltered: boolean;
  /** Asks to count a field too. */
  readonly onCount: (path: string) => void;
  /** The paths, in CEL, that the table shows. */
  readonly columns: readonly string[];
  readonly onColumns: (columns: readonly string[]) => void;
  /** Asks to narrow the search by a condition in CEL. */
  readonly onCondition: (condition: string) => void;
}

/** Fields per "Show more". The list is redrawn on each keystroke and each result, so it starts short. */
const FIELDS_STEP = 100;

/** A long name goes on in the next line after a dot or an underscore, or before a bracket. */
const NAME_BREAK = /(?<=[._])|(?=\[)/;

/** Matches a double with 16 or more significant digits. The JSON number behind it may have been rounded. */
const FULL_DOUBLE = /^-?(?=.*\.)[0.]*[1-9](?:\.?\d){15}/;

export function FieldList(props: FieldListProps): VNode {
  const isWaiting = props.sample.value === undefined && !props.sample.error && !props.shown?.counts.matches;
  return (
    <section class="field-list" aria-label="Fields">
      {isWaiting ? (
        <p class="muted">The fields of the matches will show here.</p>
      ) : (
        <Loaded load={props.sample}>{(reply) => <Fields {...props} reply={reply!} />}</Loaded>
      )}
    </section>
  );
}

function Fields({ reply, ...props }: FieldListProps & { reply: FieldsReply }): VNode {
  const [wanted, setWanted] = useState('');
  const [limit, setLimit] = useState(FIELDS_STEP);
  const { examined, sample } = reply;
  const { shown, isUnfiltered } = props;
  const total = shown?.counts.matches ?? examined;
  // If the sample is exactly the set of matches, its counts can be shown as they are.
  const isSampleAll = isUnfiltered && sample?.is_whole === true && total === examined;
  const isOfSample = shown === undefined || isSampleAll;
  const figuresAt = (field: KnownField): FieldFigures | undefined => {
    if (isOfSample) return { records: 0, top_values: [], ...field };
    const counts = shown.counts.fields.get(field.path);
    return counts && figuresOf(field, counts);
  };
  const leading = useMemo(() => leadingFields(reply), [reply]);
  const isAbsent = ({ path }: KnownField): boolean =>
    !isOfSample && total > 0 && shown.counts.fields.get(path)?.present === 0;
  const all = [...new Set([...leading.filter((field) => !isAbsent(field)), ...fieldsOf(reply)])];
  const { matchesError } = props.sample;
  const sought = wanted.trim().toLowerCase();
  const found = sought ? all.filter(({ path }) => path.toLowerCase().includes(sought)) : withoutSchemaFields(all);
  return (
    <>
      <FindBox label="Find a field" text={wanted} onText={setWanted} />
      <div class="field-coverage muted">
        {isOfSample ? (
          <p class="grow">
            {sample?.is_whole ? 'In all' : 'In a sample of'} {counted(examined, 'record')}
            {!isSampleAll && ', without the filter'}
          </p>
        ) : (
          <Coverage lead="In" shown={shown} />
        )}
        <SignButton sign="↻" label="Sample again" onClick={props.sample.reload} />
      </div>
      <Notes
        texts={[...gapsOf(reply), matchesError && `Fields of the matches may be missing. ${matchesError.message}`]}
      />
      {/* The list is one stop for Tab, so that the records after it are near. */}
      <div role="toolbar" aria-label="Fields and values" aria-orientation="vertical" onKeyDown={moveFocus}>
        <ul class="bare">
          {found.slice(0, limit).map((field, at) => (
            <Item
              key={field.path}
              {...props}
              field={field}
              figures={figuresAt(field)}
              total={total}
              isFirst={at === 0}
              isLeading={leading.includes(field)}
            />
          ))}
        </ul>
      </div>
      {!sought && found.length < all.length && (
        <p class="muted">Kafka Connect's schema is folded. To list its fields, find "schema".</p>
      )}
      {found.length > limit && (
        <button onClick={() => setLimit(limit + FIELDS_STEP)}>Show more ({countText(found.length - limit)})</button>
      )}
      {found.length === 0 && (all.length > 0 || reply.stop !== 'deadline') && (
        <p class="muted">
          {all.length > 0 ? 'No sampled field has this name. A filter can still test it.' : 'There are no fields yet.'}
        </p>
      )}
    </>
  );
}

/** Says why fields may be missing from the list. */
function gapsOf(reply: FieldsReply): string[] {
  const { undecoded, records_with_more: withMore, sample, stop, fault, torn_bytes: torn } = reply;
  const gaps = undecoded.map(({ records, reason, detail, schema_id, schema_guid }) => {
    const schema = schema_id ?? schema_guid;
    const why = schema === undefined ? reason : `${reason}, schema ${schema}`;
    return `In the sample, ${counted(records, 'record')} didn't decode (${why})${detail === undefined ? '.' : `: ${detail}`}`;
  });
  const [problem, ...others] = sample?.problems ?? [];
  if (problem) gaps.push(`The sample lacks ${counted(1 + others.length, 'partition')}: ${problem.detail}`);
  if (stop === 'deadline') gaps.push('The sample ends early, because its time ran out. Press ↻ to sample again.');
  else if (stop !== 'end_of_visible' && stop !== 'budget')
    gaps.push(`The sample ends early: ${fault?.detail ?? fault?.reason ?? stop}`);
  if (sample?.held_back) gaps.push(heldBackText(sample.held_back.length));
  if (torn !== undefined) gaps.push(tornText(torn));
  if (withMore > 0)
    gaps.push(`Some fields of ${counted(withMore, 'record')} aren't listed. They are too many, too deep or too long.`);
  return gaps;
}

interface ItemProps extends FieldListProps {
  readonly field: KnownField;
  /** Undefined if the field isn't counted. */
  readonly figures: FieldFigures | undefined;
  /** The records that the figures are of. */
  readonly total: number;
  readonly isFirst: boolean;
  readonly isLeading: boolean;
}

function Item(props: ItemProps): VNode {
  const { field, figures, total, isFirst, isLeading, columns, onColumns, onCondition, onCount } = props;
  const [isOpen, setOpen] = useState(isLeading);
  const { path } = field;
  const { records = 0, top_values = [], is_approximate } = figures ?? {};
  const isId = figures !== undefined && isLikeId(figures);
  // Ties are sorted by value, or equally frequent values would swap places under the pointer when the counts arrive.
  const top = isId ? [] : top_values.toSorted((a, b) => b.records - a.records || a.value.localeCompare(b.value));
  const types = typesOf(field);
  const isColumn = columns.includes(path);
  const presence = isOpen && path !== TOPIC_PATH ? presenceOf(escaped(path)) : undefined;
  const unseen = isOpen ? (field.enum_values ?? []).filter((value) => !top.some((one) => one.value === value)) : [];
  const others = records - sumOf(top.map((one) => one.records));
  const toggle = (): void => {
    if (!isOpen && isCountable(field)) onCount(path);
    setOpen(!isOpen);
  };
  const valueRow = (one: Omit<TopValue, 'records'> & { records?: number }): VNode => {
    const text = `${escaped(one.value)}${one.is_cut ? '…' : ''}`;
    const isDefault = field.schema_types && (ZERO_VALUE.test(one.value) || field.default_values?.includes(one.value));
    const [same, other] = [escaped(one.filter), escaped(otherThan(path, one, isDefault))];
    return (
      <li class="top-value" key={one.filter}>
        <button tabIndex={-1} class="quiet" title={same} onClick={() => onCondition(same)}>
          <span class="unseen">{escaped(path)} is</span> <code class="grow cut">{text}</code>
          {one.records !== undefined && `${is_approximate ? '≥' : ''}${countText(one.records)}`}
          <span class="share" style={{ width: `${(100 * (one.records ?? 0)) / Math.max(records, 1)}%` }} />
        </button>
        <button
          tabIndex={-1}
          class="quiet"
          aria-label={`${path} is not ${text}`}
          title={other}
          onClick={() => onCondition(other)}
        >
          ≠
        </button>
      </li>
    );
  };
  return (
    <li>
      <button
        tabIndex={isFirst ? 0 : -1}
        class="quiet field"
        aria-expanded={isOpen}
        title={`${path}: ${types.join(', ')}${figures ? `, in ${counted(records, 'record')}` : ''}`}
        onClick={toggle}
      >
        <code class="grow">
          {escaped(path)
            .split(NAME_BREAK)
            .map((word) => (
              <span>{word}</span>
            ))}
        </code>{' '}
        {types[0]}
        {types.length > 1 && '+'} <span class="figure">{figures && percent(records, total)}</span>
      </button>
      {isOpen && (
        <div class="field-details">
          <ul>{[...top, ...unseen.map((value) => ({ value, filter: `${path} == ${value}` }))].map(valueRow)}</ul>
          {types.length > 1 && <p class="muted">Types: {types.join(', ')}</p>}
          {types.includes('double') && top.some(({ value }) => FULL_DOUBLE.test(value)) && (
            <p class="muted">Long numbers may be rounded here. For all digits, click the value in a record.</p>
          )}
          {figures === undefined && <p class="muted">Its values aren't counted.</p>}
          {figures?.records === 0 && <p class="muted">None of these records has it.</p>}
          {isId && <p class="muted">It has many different values, and no frequent one.</p>}
          {is_approximate && !isId && <p class="muted">Not all of its values could be counted.</p>}
          {!is_approximate && top.length > 0 && others > 0 && <p class="muted">Other values: {countText(others)}</p>}
          <div class="row">
            <button
              tabIndex={-1}
              aria-label={`Show as column: ${path}`}
              aria-pressed={isColumn}
              onClick={() => onColumns(isColumn ? columns.filter((one) => one !== path) : [...columns, path])}
            >
              Show as column
            </button>
            {presence !== undefined && (
              <button
                tabIndex={-1}
                aria-label={`Has it: ${path}`}
                title={presence}
                onClick={() => onCondition(presence)}
              >
                Has it
              </button>
            )}
          </div>
        </div>
      )}
    </li>
  );
}
