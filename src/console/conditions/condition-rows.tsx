/** The visual editor: a filter's simple conditions as rows of field, operator and value. */
import type { VNode } from 'preact';
import type { Field } from '../../client/client.js';

export interface ConditionRowsProps {
  /** In CEL. The text is the only stored form. */
  readonly text: string;
  readonly onChange: (text: string) => void;
  readonly onSubmit?: (text: string) => void;
  readonly fields: readonly Field[] | undefined;
}

export function ConditionRows({ text }: ConditionRowsProps): VNode {
  return <p>{text}</p>;
}
