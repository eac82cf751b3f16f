/** The sampled fields with their types and top values. */
import type { VNode } from 'preact';
import type { FieldsReply } from '../../client/client.js';
import type { Load } from '../parts/use-load.js';

export interface FieldListProps {
  readonly sample: Load<FieldsReply>;
  /** The paths, in CEL, that the table shows. */
  readonly columns: readonly string[];
  readonly onColumns: (columns: readonly string[]) => void;
  /** Asks to narrow the search by a condition in CEL. */
  readonly onCondition: (condition: string) => void;
}

export function FieldList({ sample }: FieldListProps): VNode {
  return <p>{sample.value?.fields.length}</p>;
}
