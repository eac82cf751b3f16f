/** The small menu of a value: filter by it, show its field as a column, or copy it. */
import type { VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { celField, type SearchRecord } from '../../client/client.js';
import { moveFocus } from '../parts/controls.js';
import { CopyButton } from '../parts/copy.js';
import { Loaded } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import { conditionsFor } from './conditions.js';
import { escaped } from './hidden.js';
import type { Json } from '../../core/json/json-levels.js';
import type { TopicReader } from './topic-reader.js';
import { type BytesValue, type ValuePath, plainText } from './values.js';

/** A value that was clicked, and where it is on the screen. */
export interface Picked {
  readonly record: SearchRecord;
  readonly path: ValuePath;
  readonly value: Json | BytesValue;
  readonly box: DOMRect;
}

interface ValueMenuProps {
  readonly picked: Picked;
  readonly reader: TopicReader;
  readonly onCondition: (condition: string) => void;
  readonly onColumn?: (path: string) => void;
  readonly onClose: () => void;
}

/** The menu's maximum size, as in records.css. */
const [WIDTH_PX, HEIGHT_PX] = [380, 240];
/** Longer values get no "Copy value", since formatting them would stall the tab. The record panel can copy them. */
const COPY_LENGTH_MAX = 1_000_000;
/** A column's path goes into the URL, and a field name can be megabytes long. */
const PATH_LENGTH_MAX = 1024;

export function ValueMenu({ picked, reader, onCondition, onColumn, onClose }: ValueMenuProps): VNode {
  const { record, path, value, box } = picked;
  const menu = useRef<HTMLDivElement>(null);
  const isNamed = path.steps.join('').length <= PATH_LENGTH_MAX;
  const load = useLoad(
    async () => (isNamed ? conditionsFor(reader, record, path, value) : 'This name is too long for a condition.'),
    [picked],
  );
  useLayoutEffect(() => {
    const [shown, opener] = [menu.current!, document.activeElement as HTMLElement];
    shown.showPopover();
    return () => void (shown.contains(document.activeElement) && opener.focus({ preventScroll: true }));
  }, [picked]);
  useLayoutEffect(() => (menu.current!.querySelector<HTMLElement>('.choice') ?? menu.current!).focus(), [load.value]);
  const choice = (label: string, text: string, choose: (text: string) => void): VNode => (
    <button class="quiet choice" onClick={() => (onClose(), choose(text))}>
      {label} <code class="cut">{escaped(text)}</code>
    </button>
  );
  const isLow = box.bottom + HEIGHT_PX > innerHeight;
  const style = {
    left: `${Math.max(0, Math.min(box.left, innerWidth - WIDTH_PX))}px`,
    [isLow ? 'bottom' : 'top']: `${Math.max(0, isLow ? innerHeight - Math.min(box.top, innerHeight) : box.bottom)}px`,
  };
  const mayCopy = !value.isCut && (value.kind === 'json' ? value.text : value.bytes).length <= COPY_LENGTH_MAX;
  return (
    <div
      ref={menu}
      class="value-menu"
      style={style}
      popover="auto"
      role="dialog"
      aria-label="Use this value"
      tabIndex={-1}
      onKeyDown={moveFocus}
      onToggle={({ newState }) => newState === 'closed' && !menu.current?.matches(':popover-open') && onClose()}
    >
      <Loaded load={load}>
        {(conditions) =>
          typeof conditions === 'string' ? (
            <p class="muted">{conditions}</p>
          ) : (
            [
              choice('Only this value', conditions.is, onCondition),
              choice('Not this value', conditions.isNot, onCondition),
            ]
          )
        }
      </Loaded>
      {onColumn && isNamed && choice('Show as column', String(celField(path.steps, path.owner)), onColumn)}
      {mayCopy && <CopyButton text={plainText(value)!} label="Copy value" />}
    </div>
  );
}
