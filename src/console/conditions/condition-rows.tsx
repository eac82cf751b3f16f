/** The visual editor: a filter's simple conditions as rows of field, operator and value. */
import './conditions.css';
import type { VNode } from 'preact';
import { useId, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { FieldsReply } from '../../client/client.js';
import { type Joiner, joinFilter, splitFilter } from '../cel/parts.js';
import { Offers, Select, SignButton } from '../parts/controls.js';
import { BLANK, type Condition, ONE_OF, type Operator, readCondition, writeCondition } from './condition.js';
import { kindsFor, type KnownFields, knownFields, operatorsFor, valuesFor } from './field-offers.js';

interface ConditionRowsProps {
  /** In CEL. The text is the only stored form. */
  readonly text: string;
  readonly onChange: (text: string) => void;
  readonly onSubmit: (text: string) => void;
  readonly sample: FieldsReply | undefined;
}

/** Without a condition, it isn't simple and shows its text. */
interface Row {
  readonly text: string;
  readonly condition: Condition | undefined;
}

interface Form {
  readonly text: string;
  readonly joiner: Joiner;
  readonly rows: readonly Row[];
}

const JOINERS = Object.entries({ '&&': 'All must hold', '||': 'Any may hold' });

/** Each row is read in about a hundred ways at each key, and a long path in quadratic time. */
const [ROWS_MAX, ROW_LENGTH_MAX] = [50, 1000];

function formOf(text: string, fields: KnownFields): Form | undefined {
  const split = splitFilter(text);
  const rowOf = (part: string, at: number): Row => {
    const readings = at < ROWS_MAX && part.length <= ROW_LENGTH_MAX ? readCondition(part) : [];
    const fitting = readings.find(({ path, operator, kind }) => kindsFor(fields, path, operator!).includes(kind));
    return { text: part, condition: fitting ?? readings[0] };
  };
  return split && { text, joiner: split.joiner, rows: split.parts.map(rowOf) };
}

export function ConditionRows({ text, onChange, onSubmit, sample }: ConditionRowsProps): VNode {
  const fields = useMemo(() => knownFields(sample), [sample]);
  // The text lacks what is half typed, so the last edit stands until the text changes elsewhere.
  const [edited, setEdited] = useState<Form>();
  const form = useMemo(() => (edited?.text === text ? edited : formOf(text, fields)), [edited, text, fields]);
  const pathsId = useId();
  const box = useRef<HTMLElement>(null);
  const focusNext = useRef('');
  useLayoutEffect(() => {
    if (focusNext.current !== '') box.current?.querySelector<HTMLElement>(focusNext.current)?.focus();
    focusNext.current = '';
  }, [form?.rows.length]);
  if (form === undefined) return <p class="muted">Close the filter's brackets and quotes to edit it as rows.</p>;
  if (form.rows.length > ROWS_MAX && form !== edited)
    return <p class="muted">This filter has more than {ROWS_MAX} conditions. Edit it as text.</p>;
  const change = (rows: readonly Row[], joiner = form.joiner, focus = ''): void => {
    const next = { joiner, rows, text: joinFilter({ joiner, parts: rows.map((row) => row.text) }) };
    focusNext.current = focus;
    setEdited(next);
    onChange(next.text);
  };
  const rowOf = (condition: Condition): Row => ({ text: writeCondition(condition).text, condition });
  const { rows, joiner } = form;
  const isFinished = rows.every(({ condition }) => !condition || !writeCondition(condition).problem);
  const submit = (event: Event): void => {
    event.preventDefault();
    if (isFinished) onSubmit(text);
  };
  return (
    <section aria-label="Conditions" ref={box}>
      <form class="conditions" onSubmit={submit}>
        <Offers id={pathsId} values={fields.keys()} />
        {rows.map(({ text: part, condition }, at) => (
          <div class="row" role="group" aria-label={`Condition ${at + 1}`}>
            <span class="muted joiner">{at === 0 ? 'Where' : joiner === '&&' ? 'and' : 'or'}</span>
            {condition === undefined ? (
              <pre title="Edit this part in the filter's text.">{part}</pre>
            ) : (
              <Inputs {...{ condition, fields, pathsId }} onChange={(next) => change(rows.with(at, rowOf(next)))} />
            )}
            <SignButton sign="✕" label="Remove" onClick={() => change(rows.toSpliced(at, 1), joiner, '.add')} />
            <span class="muted" role="status">
              {condition && writeCondition(condition).problem}
            </span>
          </div>
        ))}
        <div class="row">
          <button
            type="button"
            class="add"
            onClick={() => change([...rows, rowOf(BLANK)], joiner, '.row:nth-last-child(2) input')}
          >
            Add a condition
          </button>
          {rows.length > 1 && (
            <Select label="Join" value={joiner} choices={JOINERS} onChoose={(next) => change(rows, next)} />
          )}
          <button disabled={!isFinished}>Apply</button>
        </div>
      </form>
    </section>
  );
}

interface InputsProps {
  readonly condition: Condition;
  readonly fields: KnownFields;
  readonly pathsId: string;
  readonly onChange: (condition: Condition) => void;
}

function Inputs({ condition, fields, pathsId, onChange }: InputsProps): VNode {
  const { path, operator, kind, values } = condition;
  const valuesId = useId();
  /** The values stay only while their kind does. */
  const fit = (to: string, chosen: Operator | undefined): void => {
    const kinds = chosen === undefined ? [] : kindsFor(fields, to, chosen);
    const next = kinds.includes(kind) ? kind : (kinds[0] ?? kind);
    const kept = next === kind && chosen === operator ? values : next === kind ? values.slice(0, 1) : [''];
    onChange({ path: to, operator: chosen, kind: next, values: kept });
  };
  const setPath = (to: string): void => {
    const fitting = operatorsFor(fields, to);
    fit(to, fitting.find((one) => one === operator) ?? fitting.find((one) => one.kinds.length > 0));
  };
  const kinds = operator?.kinds.length ? [...new Set([...kindsFor(fields, path, operator), kind])] : [];
  const offered = operator && kinds.length > 0 ? valuesFor(fields, path, operator, kind) : undefined;
  const setValues = (next: readonly string[]): void => onChange({ ...condition, values: next });
  return (
    <>
      <input
        class="mono"
        aria-label="Field"
        placeholder="field"
        list={pathsId}
        spellcheck={false}
        value={path}
        onInput={(event) => setPath(event.currentTarget.value)}
      />
      <Choice label="Operator" all={operatorsFor(fields, path)} chosen={operator} onChoose={(one) => fit(path, one)} />
      {kinds.length > 1 && path !== '' && (
        <Choice label="Type" all={kinds} chosen={kind} onChoose={(one) => onChange({ ...condition, kind: one })} />
      )}
      {offered &&
        values.map((value, at) => {
          const label = at === 0 ? 'Value' : `Value ${at + 1}`;
          const set = (typed: string): void => setValues(values.with(at, typed));
          return offered.isAll ? (
            <Choice label={label} all={offered.values} chosen={value || undefined} onChoose={set} />
          ) : (
            <input
              class="mono"
              aria-label={label}
              aria-invalid={value !== '' && writeCondition({ ...condition, values: [value] }).problem !== undefined}
              list={valuesId}
              spellcheck={false}
              value={value}
              onInput={(event) => set(event.currentTarget.value)}
            />
          );
        })}
      <Offers id={valuesId} values={offered?.values} />
      {operator === ONE_OF && (
        <button type="button" aria-label="Add a value" onClick={() => setValues([...values, ''])}>
          +
        </button>
      )}
      {values.length > 1 && (
        <button type="button" aria-label="Remove the last value" onClick={() => setValues(values.slice(0, -1))}>
          −
        </button>
      )}
    </>
  );
}

interface ChoiceProps<T> {
  readonly label: string;
  readonly all: readonly T[];
  /** It is shown even if it isn't among `all`, because a row must say what the text says. */
  readonly chosen: T | undefined;
  readonly onChoose: (one: T) => void;
}

function Choice<T extends string | { name: string }>({ label, all, chosen, onChoose }: ChoiceProps<T>): VNode {
  const shown = chosen === undefined || all.includes(chosen) ? all : [chosen, ...all];
  const choices = shown.map((one, at) => [String(at), typeof one === 'string' ? one : one.name] as const);
  if (chosen === undefined) choices.unshift(['-1', 'Choose…']);
  const value = String(shown.findIndex((one) => one === chosen));
  return <Select {...{ label, value, choices }} onChoose={(at) => onChoose(shown[Number(at)]!)} />;
}
