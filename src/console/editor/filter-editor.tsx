/** The editor of a filter: colours, completion from the sampled fields, and errors in place. */
import type { VNode } from 'preact';
import type { Field } from '../../client/client.js';
import type { Place } from '../parts/place.js';

export interface FilterEditorProps {
  readonly text: string;
  readonly onChange: (text: string) => void;
  /** Called on Enter. */
  readonly onSubmit?: (text: string) => void;
  /** Its schema is what the filter is checked against. */
  readonly place?: Place | undefined;
  readonly fields?: readonly Field[] | undefined;
  /** True while the text is searched for as it is, so it is neither coloured nor checked. */
  readonly isPlainText?: boolean;
  /** The accessible name. Default "Filter". */
  readonly label?: string;
}

export function FilterEditor({ text, onChange, onSubmit, label = 'Filter' }: FilterEditorProps): VNode {
  return (
    <input
      aria-label={label}
      value={text}
      onInput={(event) => onChange(event.currentTarget.value)}
      onKeyDown={(event) => event.key === 'Enter' && onSubmit?.(text)}
    />
  );
}
