/** Chooses the partitions and the offsets of a search. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Params } from '../parts/address.js';
import { Dialog } from '../parts/dialog.js';
import { counted } from '../parts/format.js';
import { positionsOf } from './question.js';

interface OffsetRangeProps {
  readonly params: Params;
  readonly partitionCount: number | undefined;
  readonly onRange: (range: Params) => void;
}

const INPUTS = [
  { name: 'partitions', label: 'Partitions', hint: 'All, or 0,2', inputMode: 'text' },
  { name: 'from', label: 'First offset', hint: 'The start', inputMode: 'numeric' },
  { name: 'to', label: 'Last offset', hint: 'The end', inputMode: 'numeric' },
] as const;

/** Returns '' if the search covers all partitions and offsets. */
function positionsText({ partitions, from, to }: Params): string {
  const offsets = from === to ? `offset ${from}` : `offsets ${from ?? 0} to ${to ?? 'the end'}`;
  if (!from && !to) return partitions ? `Partition ${partitions}` : '';
  return `${partitions ? `Partition ${partitions}` : 'All partitions'}, ${offsets}`;
}

export function OffsetRange({ params, partitionCount, onRange }: OffsetRangeProps): VNode {
  const [typed, setTyped] = useState<Params>();
  const text = positionsText(params);
  const apply = async (): Promise<void> => {
    const range = Object.fromEntries(INPUTS.map(({ name }) => [name, typed![name]?.trim() || undefined]));
    // It throws for a mistake, which the dialog then shows.
    positionsOf(range);
    setTyped(undefined);
    onRange(range);
  };
  return (
    <>
      <button class={text ? 'cut chosen' : 'optional'} aria-haspopup="dialog" onClick={() => setTyped(params)}>
        {text || 'Partition and offset'}
      </button>
      {typed && (
        <Dialog
          title="Partition and offset"
          onClose={() => setTyped(undefined)}
          action={{ label: 'Search', run: apply }}
        >
          <div class="row">
            {INPUTS.map(({ name, label, hint, inputMode }) => (
              <label>
                <p>{label}</p>
                <input
                  size={12}
                  inputMode={inputMode}
                  placeholder={hint}
                  value={typed[name] ?? ''}
                  onInput={(event) => setTyped({ ...typed, [name]: event.currentTarget.value })}
                />
              </label>
            ))}
          </div>
          <p class="muted">
            {partitionCount !== undefined && `The topic has ${counted(partitionCount, 'partition')}. `}
            The offsets apply to each partition, and both are included.
          </p>
        </Dialog>
      )}
    </>
  );
}
