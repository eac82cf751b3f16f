/** The small controls that several screens have. */
import type { ComponentChildren, VNode } from 'preact';

interface ChoosingProps<T> {
  /** The accessible name. Leave it out inside a `<label>`. */
  readonly label?: string;
  readonly value: T;
  readonly onChoose: (value: T) => void;
}

type SelectProps<T> = ChoosingProps<T> & {
  choices: readonly (readonly [value: string, text: string])[];
  isDisabled?: boolean;
};

export function Select<T extends string>({ label, value, choices, isDisabled, onChoose }: SelectProps<T>): VNode {
  const choose = ({ currentTarget }: Event): void => onChoose((currentTarget as HTMLSelectElement).value as T);
  return (
    <select aria-label={label} value={value} disabled={isDisabled} onChange={choose}>
      {choices.map(([one, text]) => (
        <option value={one}>{text}</option>
      ))}
    </select>
  );
}

export function Tabs({ label, value, names, onChoose }: ChoosingProps<string> & { names: readonly string[] }): VNode {
  return (
    <div class="row" role="group" aria-label={label}>
      {names.map((name) => (
        <button type="button" class="quiet" aria-pressed={name === value} onClick={() => onChoose(name)}>
          {name}
        </button>
      ))}
    </div>
  );
}

/** A collapsed section for details that few users need. Never put a warning about a leak or lost records in it. */
export function Fold(props: { title: string; isOpen?: boolean | undefined; children: ComponentChildren }): VNode {
  const { title, isOpen, children } = props;
  return (
    <details class="fold" open={isOpen}>
      <summary>{title}</summary>
      <div class="stack">{children}</div>
    </details>
  );
}

/** Narrows a list while the user types. */
export function FindBox({
  label,
  text,
  onText,
}: {
  label: string;
  text: string;
  onText: (text: string) => void;
}): VNode {
  const type = ({ currentTarget }: Event): void => onText((currentTarget as HTMLInputElement).value);
  return <input type="search" aria-label={label} placeholder={label} value={text} onInput={type} />;
}

/** What an input with `list={id}` suggests. */
export function Offers({ id, values = [] }: { id: string; values: Iterable<string> | undefined }): VNode {
  return (
    <datalist id={id}>
      {Array.from(values, (value) => (
        <option value={value} />
      ))}
    </datalist>
  );
}

export function SignButton({ sign, label, onClick }: { sign: string; label: string; onClick: () => void }): VNode {
  return (
    <button type="button" class="quiet" aria-label={label} title={label} onClick={onClick}>
      {sign}
    </button>
  );
}

/** Lets the arrow keys go through the buttons of an element. */
export function moveFocus(event: KeyboardEvent): void {
  const step = { ArrowDown: 1, ArrowRight: 1, ArrowUp: -1, ArrowLeft: -1 }[event.key];
  if (step === undefined || event.altKey) return;
  event.preventDefault();
  const buttons = [...(event.currentTarget as Element).querySelectorAll('button')];
  buttons[buttons.indexOf(event.target as HTMLButtonElement) + step]?.focus();
}
