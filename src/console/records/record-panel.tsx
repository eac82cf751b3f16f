/** The panel that shows one record, and why it matched. It reads the record itself, so a link to it is enough. */
import type { VNode } from 'preact';
import type { FilterDefinition } from '../../client/client.js';
import type { Place } from '../parts/place.js';

export interface RecordPanelProps {
  readonly place: Place;
  readonly partition: number;
  readonly offset: number;
  /** Its verdict on the record is explained. */
  readonly filter: FilterDefinition | undefined;
  /** Asks to show a neighbour. */
  readonly onMove: (offset: number) => void;
  readonly onCondition: (condition: string) => void;
  readonly onColumn: (path: string) => void;
  readonly onClose: () => void;
}

export function RecordPanel({ offset }: RecordPanelProps): VNode {
  return <aside>{offset}</aside>;
}
