/** Lets the maker of a view tick the fields that it keeps, hides or hashes. */
import type { VNode } from 'preact';
import { useId, useState } from 'preact/hooks';
import type { FilterDefinition } from '../../client/client.js';
import { toRequestFields, type TopicLocation } from '../parts/place.js';
import { useSession } from '../parts/session.js';
import { Loaded } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import { Visible } from '../records/value-text.js';
import { type FieldChoice, isFoundBy, isInside, NOTHING_TICKED, offeredPaths, tickedPaths } from './field-choice.js';

const LISTS = [
  ['keep', 'Keep only the ticked fields', 'Safer: it also hides what the producer adds later.'],
  ['hide', 'Hide the ticked fields', 'New or renamed fields are delivered.'],
] as const;

interface PickerProps {
  readonly place: TopicLocation;
  readonly codec: FilterDefinition['codec'];
  readonly choice: FieldChoice;
  readonly onChoose: (choice: FieldChoice) => void;
}

export function FieldPicker({ place, codec, choice, onChoose }: PickerProps): VNode {
  const { winnow } = useSession();
  const sample = useLoad(() => winnow.fields({ ...toRequestFields(place), ...(codec && { codec }) }), []);
  const [typed, setTyped] = useState<readonly string[]>([...choice.ticked, ...choice.hashed]);
  const group = useId();
  const offers = new Map([...typed.map((path) => [path, true] as const), ...offeredPaths(sample.value)]);
  const addOnEnter = (event: KeyboardEvent): void => {
    if (event.key !== 'Enter') return;
    event.preventDefault();
    const path = choice.typing?.trim();
    if (!path) return;
    setTyped([path, ...typed]);
    onChoose({ ...choice, ticked: tickedPaths(choice), typing: '' });
  };
  return (
    <div class="field-picker stack">
      <div role="radiogroup" aria-label="What a tick means">
        {LISTS.map(([list, label, about]) => (
          <p>
            <label>
              {/* Switching clears the ticks, because each would now mean the opposite. */}
              <input
                type="radio"
                name={group}
                checked={choice.list === list}
                onChange={() => onChoose({ ...NOTHING_TICKED, list })}
              />{' '}
              {label}
            </label>{' '}
            <span class="muted aside">{about}</span>
          </p>
        ))}
      </div>
      <Loaded load={sample} />
      {offers.size > 0 && (
        <ul class="bare" aria-label="Fields">
          {Array.from(offers, ([path, mayHash]) => (
            <FieldRow key={path} {...{ path, mayHash, choice, onChoose }} />
          ))}
        </ul>
      )}
      <input
        aria-label="Another path"
        placeholder={`Another path, such as user.phone or ${choice.list === 'hide' ? '**.password' : 'users.*.name'}`}
        onKeyDown={addOnEnter}
        value={choice.typing ?? ''}
        onInput={(event) => onChoose({ ...choice, typing: event.currentTarget.value })}
      />
    </div>
  );
}

interface RowProps extends Pick<PickerProps, 'choice' | 'onChoose'> {
  readonly path: string;
  readonly mayHash: boolean;
}

function FieldRow({ path, mayHash, choice, onChoose }: RowProps): VNode {
  const { list, ticked, hashed } = choice;
  const isKeeping = list === 'keep';
  const isCovered =
    path === choice.typing?.trim() ||
    tickedPaths(choice).some((outer) => isInside(path, outer) || (!isKeeping && isFoundBy(path, outer)));
  const isHashed = hashed.includes(path);
  const isTicked = ticked.includes(path) || (isKeeping && isHashed);
  const set = (tick: boolean, hash: boolean): void =>
    onChoose({ ...choice, ticked: toggled(ticked, path, tick), hashed: toggled(hashed, path, hash) });
  return (
    <li>
      <label class="mono grow">
        <input
          type="checkbox"
          aria-label={`${isKeeping ? 'Keep' : 'Hide'} ${path}`}
          checked={isTicked || isCovered}
          disabled={isCovered}
          onChange={() => set(!isTicked, false)}
        />{' '}
        <Visible text={path} />
      </label>
      {mayHash && (isKeeping || !isCovered) && (
        <label class="muted">
          <input
            type="checkbox"
            aria-label={`Hash ${path}`}
            checked={isHashed}
            onChange={() => set(false, !isHashed)}
          />{' '}
          hash
        </label>
      )}
    </li>
  );
}

function toggled(paths: readonly string[], path: string, isIn: boolean): string[] {
  const others = paths.filter((other) => other !== path);
  return isIn ? [...others, path] : others;
}
