/** A handle that resizes a column or panel by dragging or arrow keys, and a hook that stores the chosen widths. */
import type { RefObject, VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { withStorage } from './storage.js';

const STEP_PX = 24;

interface ResizerProps {
  readonly label: string;
  /** The edge of the parent element that the handle is on. */
  readonly side: 'left' | 'right';
  readonly width: number;
  readonly least: number;
  readonly most: number;
  /** Called with the new width in pixels, or with undefined to reset it to the default. */
  readonly onWidth: (width: number | undefined) => void;
}

export function Resizer({ label, side, width, least, most, onWidth }: ResizerProps): VNode {
  const grabbed = useRef<{ x: number; width: number }>(undefined);
  const move = (from: number, rightwards: number): void => {
    const wanted = from + (side === 'right' ? rightwards : -rightwards);
    onWidth(Math.round(Math.max(least, Math.min(wanted, most))));
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const action = {
      ArrowLeft: () => move(width, -STEP_PX),
      ArrowRight: () => move(width, STEP_PX),
      Enter: () => onWidth(undefined),
    }[event.key];
    if (action === undefined || event.altKey) return;
    event.preventDefault();
    action();
  };
  const grab = ({ button, clientX, currentTarget, pointerId }: PointerEvent): void => {
    if (button !== 0) return;
    (currentTarget as Element).setPointerCapture(pointerId);
    grabbed.current = { x: clientX, width };
  };
  return (
    <div
      class={`resizer ${side}`}
      role="separator"
      aria-label={label}
      aria-orientation="vertical"
      aria-valuenow={width}
      aria-valuemin={least}
      aria-valuemax={most}
      title="Drag, or use the arrow keys. A double click or Enter resets the width."
      tabIndex={0}
      onKeyDown={onKeyDown}
      onPointerDown={grab}
      onPointerMove={({ clientX }) => grabbed.current && move(grabbed.current.width, clientX - grabbed.current.x)}
      onLostPointerCapture={() => (grabbed.current = undefined)}
      onDblClick={() => onWidth(undefined)}
    />
  );
}

type StoredWidths = readonly [
  widths: ReadonlyMap<string, number>,
  setWidth: (name: string, width: number | undefined) => void,
];

/** How many widths are stored: enough for the columns of many topics. The oldest are dropped. */
const WIDTHS_KEPT = 200;

/** The widths that the user has set, by name. They depend on the screen, so they are in localStorage, not the URL. */
export function useStoredWidths(storageKey: string): StoredWidths {
  const stored = (): Map<string, number> => new Map(JSON.parse(localStorage.getItem(storageKey) ?? '[]'));
  const [widths, setWidths] = useState(() => withStorage(stored) ?? new Map<string, number>());
  const setWidth = (name: string, width: number | undefined): void => {
    const entries = [...widths].filter(([other]) => other !== name);
    if (width !== undefined) entries.push([name, width]);
    setWidths(new Map(entries));
    withStorage(() => localStorage.setItem(storageKey, JSON.stringify(entries.slice(-WIDTHS_KEPT))));
  };
  return [widths, setWidth];
}

/** The inner width of an element. It is known before the first paint. */
export function useWidthOf(element: RefObject<HTMLElement | null>): number {
  const [width, setWidth] = useState(innerWidth);
  useLayoutEffect(() => {
    const shown = element.current!;
    const measure = (): void => setWidth(shown.clientWidth);
    // Changing the layout inside the callback would raise a "ResizeObserver loop" error, so wait for the next frame.
    const observer = new ResizeObserver(() => requestAnimationFrame(measure));
    observer.observe(shown);
    measure();
    return () => observer.disconnect();
  }, []);
  return width;
}
