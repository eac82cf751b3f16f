/** The visual editor: a filter's branches, and their simple conditions as rows of field, operator and value. */
import './conditions.css';
import type { ComponentChildren, VNode } from 'preact';
import { useId, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { FieldsReply } from '../../client/client.js';
import { Offers, Select, SignButton } from '../parts/controls.js';
import {
  type Branches,
  type ConditionRow,
  readBranches,
  ROWS_MAX,
  withCondition,
  withNewRow,
  withoutRow,
  writeBranches,
} from './branches.js';
import { type Condition, ONE_OF, type Operator, writeCondition } from './condition.js';
import { kindsFor, type KnownFields, knownFields, operatorsFor, valuesFor } from './field-offers.js';

interface ConditionRowsProps {
  /** In CEL. The text is the only stored form. */
  readonly text: string;
  readonly onChange: (text: string) => void;
  readonly sample: FieldsReply | undefined;
  /** More buttons, below the rows. */
  readonly children?: ComponentChildren;
}

export function ConditionRows({ text, onChange, sample, children }: ConditionRowsProps): VNode {
  const fields = useMemo(() => knownFields(sample), [sample]);
  // The CEL text can't hold half-typed input, so keep the last edited rows until the text is changed elsewhere.
  const [edited, setEdited] = useState<Branches>();
  const branches = useMemo(
    () => (edited && writeBranches(edited) === text ? edited : readBranches(text, fields)),
    [edited, text, fields],
  );
  const rowCount = branches?.flat().length ?? 0;
  const box = useRef<HTMLElement>(null);
  const focusNext = useRef('');
  useLayoutEffect(() => {
    if (focusNext.current !== '') box.current?.querySelector<HTMLElement>(focusNext.current)?.focus();
    focusNext.current = '';
  }, [rowCount]);
  if (branches === undefined) return <p class="muted">Close the filter's brackets and quotes to edit it as rows.</p>;
  if (rowCount > ROWS_MAX && branches !== edited)
    return <p class="muted">This filter has more than {ROWS_MAX} conditions. Edit it as text.</p>;

  const change = (next: Branches, focus = ''): void => {
    focusNext.current = focus;
    setEdited(next);
    onChange(writeBranches(next));
  };
  const within = (branch: number): string => `.branch:nth-child(${branch + 1})`;
  const add = (branch: number): void => change(withNewRow(branches, branch), `${within(branch)} > :last-child input`);
  const remove = (branch: number, row: number): void =>
    change(withoutRow(branches, branch, row), `${within(branch)} .add, .add-branch`);
  const shownRow = ({ text: part, condition }: ConditionRow, branch: number, row: number): VNode => (
    <div class="condition-row" role="group" aria-label={`Condition ${row + 1}`}>
      {condition === undefined ? (
        <pre title="Edit this part in the filter's text.">{part}</pre>
      ) : (
        <Inputs {...{ condition, fields }} onChange={(next) => change(withCondition(branches, branch, row, next))} />
      )}
      <SignButton sign="✕" label="Remove" onClick={() => remove(branch, row)} />
      <span role="status">{condition && writeCondition(condition).problem}</span>
    </div>
  );
  return (
    <section class="conditions" aria-label="Conditions" ref={box}>
      {branches.map((rows, branch) => (
        <div class="branch" role="group" aria-label={`Branch ${branch + 1}`}>
          <div class="row">
            <b class="grow">{branch === 0 ? 'All of' : 'Or all of'}</b>
            <button type="button" class="quiet add" onClick={() => add(branch)}>
              + Add a condition
            </button>
            {branches.length > 1 && (
              <SignButton
                sign="✕"
                label="Remove the branch"
                onClick={() => change(branches.toSpliced(branch, 1), '.add-branch')}
              />
            )}
          </div>
          {rows.map((row, at) => shownRow(row, branch, at))}
        </div>
      ))}
      <div class="row">
        <button type="button" class="add-branch" onClick={() => add(branches.length)}>
          {branches.length === 0 ? 'Add a condition' : 'Add an "or" branch'}
        </button>
        {children}
      </div>
    </section>
  );
}

interface InputsProps {
  readonly condition: Condition;
  readonly fields: KnownFields;
  readonly onChange: (condition: Condition) => void;
}

function Inputs({ condition, fields, onChange }: InputsProps): VNode {
  const { path, operator, kind, values } = condition;
  // While `user.name` is typed, the path is briefly `user`, which lacks the operator "is not". So each keystroke starts
  // from the condition as it was before typing, and the operator isn't lost.
  const typing = useRef({ from: condition, last: condition });
  const setPath = (to: string): void => {
    const from = typing.current.last === condition ? typing.current.from : condition;
    const fitting = operatorsFor(fields, to);
    const chosen = fitting.find((one) => one === from.operator) ?? fitting.find((one) => one.kinds.length > 0);
    typing.current = { from, last: fitted(fields, { ...from, path: to }, chosen) };
    onChange(typing.current.last);
  };
  const setOperator = (chosen: Operator): void => onChange(fitted(fields, condition, chosen));
  const kinds = operator?.kinds.length ? [...new Set([...kindsFor(fields, path, operator), kind])] : [];
  const offered = operator && kinds.length > 0 ? valuesFor(fields, path, operator, kind) : undefined;
  const setValues = (next: readonly string[]): void => onChange({ ...condition, values: next });
  return (
    <div class="row">
      <Pickable label="Field" value={path} offers={[...fields.keys()]} onChange={setPath} />
      <Choice label="Operator" all={operatorsFor(fields, path)} chosen={operator} onChoose={setOperator} />
      {kinds.length > 1 && path !== '' && (
        <Choice label="Type" all={kinds} chosen={kind} onChoose={(one) => onChange({ ...condition, kind: one })} />
      )}
      {offered &&
        values.map((value, at) => {
          const label = at === 0 ? 'Value' : `Value ${at + 1}`;
          const set = (typed: string): void => setValues(values.with(at, typed));
          const isInvalid = value !== '' && writeCondition({ ...condition, values: [value] }).problem !== undefined;
          return offered.isAll ? (
            <Choice label={label} all={offered.values} chosen={value || undefined} onChoose={set} />
          ) : (
            <Pickable {...{ label, value, isInvalid }} offers={offered.values} onChange={set} />
          );
        })}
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
    </div>
  );
}

/** Gives a condition the `chosen` operator and a kind that fits. The values stay only while their kind does. */
function fitted(fields: KnownFields, condition: Condition, chosen: Operator | undefined): Condition {
  const { path, operator, kind, values } = condition;
  const kinds = chosen === undefined ? [] : kindsFor(fields, path, chosen);
  const next = kinds.includes(kind) ? kind : (kinds[0] ?? kind);
  const kept = next === kind && chosen === operator ? values : next === kind ? values.slice(0, 1) : [''];
  return { path, operator: chosen, kind: next, values: kept };
}

interface PickableProps {
  readonly label: string;
  readonly value: string;
  readonly offers: readonly string[];
  readonly isInvalid?: boolean;
  readonly onChange: (value: string) => void;
}

/** A text input with suggestions. Those show only what fits the typed text, so a dropdown also lists all of them. */
function Pickable({ label, value, offers, isInvalid, onChange }: PickableProps): VNode {
  const offersId = useId();
  const name = label.toLowerCase();
  return (
    <span class="pickable">
      <input
        class="mono"
        aria-label={label}
        aria-invalid={isInvalid}
        placeholder={name}
        list={offersId}
        spellcheck={false}
        value={value}
        onInput={(event) => onChange(event.currentTarget.value)}
      />
      <Offers id={offersId} values={offers} />
      {offers.length > 0 && (
        <select aria-label={`Pick ${name}`} value="" onChange={(event) => onChange(event.currentTarget.value)}>
          <option value="" hidden />
          {offers.map((offer) => (
            <option value={offer}>{offer}</option>
          ))}
        </select>
      )}
    </span>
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
