/** Holds the record's panel beside the table. Its left edge sets its width, and on a phone it fills the screen. */
import './records.css';
import type { ComponentChildren, VNode } from 'preact';
import { useRef } from 'preact/hooks';
import { Resizer, useStoredWidths, useWidthOf } from '../parts/resizer.js';

const [LEAST_PX, USUAL_PX] = [320, 440];

export function SidePanel({ children }: { children: ComponentChildren }): VNode {
  const [widths, setWidth] = useStoredWidths('winnow.panel-widths');
  const panel = useRef<HTMLDivElement>(null);
  const wanted = widths.get('record') ?? USUAL_PX;
  // The style sheet reserves a minimum width for the table, so the panel can be narrower than `wanted`.
  const width = useWidthOf(panel);
  return (
    <div ref={panel} class="side-panel" style={{ '--width': `${wanted}px` }}>
      <Resizer
        label="Width of the record"
        side="left"
        width={width}
        least={LEAST_PX}
        most={innerWidth}
        onWidth={(to) => setWidth('record', to)}
      />
      {children}
    </div>
  );
}
