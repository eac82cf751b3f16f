/** Draws each condition's result on the filter's text. JSON dialects have no text positions, so they show labels. */
import './explain.css';
import type { ComponentChildren, VNode } from 'preact';
import type { FilterDefinition } from '../../client/client.js';
import { textOf } from '../deliver/definition.js';
import { countText } from '../parts/format.js';
import { Visible } from '../records/value-text.js';
import type { ShownExplainNode, ShownFunnelNode } from './funnel.js';

interface ExpressionProps {
  readonly filter: FilterDefinition;
  /** The tree of results: for one record (an explanation), or counted over a sample (a funnel). */
  readonly root: ShownExplainNode | ShownFunnelNode;
  readonly marked?: ShownFunnelNode | undefined;
}

const TRUTHS = { match: '✓ match', no_match: '✕ no match', unknown: '? unknown', none: '– not evaluated' };

export function Expression({ filter, root, marked }: ExpressionProps): VNode {
  const bytes = new TextEncoder().encode(textOf(filter));
  const written = (start: number, end: number): VNode | null => {
    const text = new TextDecoder().decode(bytes.subarray(start, end)).trim();
    return text === '' ? null : (
      <code>
        <Visible text={text.replaceAll(/[\t\n\r]/g, ' ')} />
      </code>
    );
  };
  const mark = 'match' in root && root.match === 0 ? 'prevents a match' : 'rejects most';
  const partsOf = ({ label, span, children = [] }: ShownExplainNode): ComponentChildren => {
    if (span === undefined)
      return [
        <code>
          <Visible text={label} />
        </code>,
        ...children.map(draw),
      ];
    const ends = [span.start, ...children.map((child) => child.span!.end)];
    const parts = children.flatMap((child, at) => [written(ends[at]!, child.span!.start), draw(child)]);
    return [...parts, written(ends.at(-1)!, span.end)];
  };
  const draw = (node: ShownExplainNode | ShownFunnelNode): VNode => {
    const tone = 'rejected' in node ? (node === marked ? 'no_match' : '') : node.truth;
    return (
      <div class={`node ${node.children ? 'branch' : 'leaf'} ${tone ?? ''}`} role="group" aria-label={node.label}>
        <div class="parts">{partsOf(node)}</div>
        {'rejected' in node ? (
          <Counts node={node} mark={node === marked && mark} />
        ) : (
          <span class="result">{TRUTHS[node.truth ?? 'none']}</span>
        )}
      </div>
    );
  };
  return <div class="expression">{draw(root)}</div>;
}

function Counts({ node, mark }: { node: ShownFunnelNode; mark: string | false }): VNode {
  const reached = node.match + node.no_match + node.unknown + node.unjudged;
  const others = [
    [node.unknown - node.mismatch, 'unknown'],
    [node.mismatch, 'of the wrong type'],
    [node.unjudged, 'not evaluated'],
  ] as const;
  const notes = others.filter(([count]) => count > 0).map(([count, what]) => ` · ${countText(count)} ${what}`);
  const share = (count: number): string => `${(100 * count) / (reached + node.not_reached)}%`;
  return (
    <>
      {node.children === undefined && (
        <div class="share">
          <i style={{ width: share(node.match) }} />
          <i style={{ width: share(reached - node.match) }} />
        </div>
      )}
      <span class="result">
        {reached === 0 ? 'not reached' : `true for ${countText(node.match)} of ${countText(reached)}${notes.join('')}`}
        {mark && <b> ▲ {mark}</b>}
      </span>
    </>
  );
}
