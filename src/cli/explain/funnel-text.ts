/**
 * Formats a preview's "funnel", its record counts for each node of the filter, as a table. The expression is drawn as a
 * tree with counts, percentages and example offsets. The node that rejected the most records is marked.
 *
 * Columns that are zero for every node are left out.
 */
import type { FunnelNodeReply, PreviewReply } from '../../api/preview.js';
import { examplesText } from './range.js';
import { aligned, cut, figure, percent, shown } from '../terminal-text.js';

const LABEL_WIDTH = 56;
const PERCENT_WIDTH = 5;
const MARK = '▶';

/** The columns, in order. The first two and `rejected` are always shown. */
const COLUMNS = [
  ['match', 'match'],
  ['no_match', 'no match'],
  ['unknown', 'unknown'],
  ['mismatch', 'mismatch'],
  ['unjudged', 'not evaluated'],
  ['not_reached', 'not reached'],
  ['rejected', 'rejected'],
] as const;
const ALWAYS: readonly string[] = ['match', 'no_match', 'rejected'];

interface Line {
  readonly branch: string;
  readonly node: FunnelNodeReply;
}

/** Returns the lines of the table. Percentages are relative to `examined`. */
export function funnelLines({ root, unjudged }: PreviewReply['funnel'], examined: number): string[] {
  const lines = treeLines(root, '', '');
  const columns = COLUMNS.filter(([name]) => ALWAYS.includes(name) || lines.some(({ node }) => node[name] > 0));
  const most = lines.reduce((best, line) => (line.node.rejected > best.node.rejected ? line : best), lines[0]!);
  const hasRejected = most.node.rejected > 0;
  const rows = lines.map(({ branch, node }) => [
    hasRejected && node === most.node ? MARK : ' ',
    branch + cut(shown(node.label), LABEL_WIDTH),
    ...columns.map(([name]) => counted(node[name], examined)),
    node.rejected === 0 ? '' : examplesText(node, node.rejected),
  ]);
  const heads = [' ', 'expression', ...columns.map(([, head]) => head), 'rejected offsets'];
  const table = aligned([heads, ...rows], [0, 1, heads.length - 1]);
  return [
    ...table,
    ...unjudged.map(({ reason, records, ...examples }) => {
      return `  not evaluated: ${reason} ${figure(records)}, at offsets ${examplesText(examples, records)}`;
    }),
    ...(hasRejected ? ['', mostLine(most.node, examined)] : []),
  ];
}

/** Formats a count and its percentage, padded so that both line up in a column. */
function counted(count: number, examined: number): string {
  return figure(count) + (count === 0 ? '' : percent(count, examined)).padStart(PERCENT_WIDTH);
}

function mostLine({ label, rejected, ...examples }: FunnelNodeReply, examined: number): string {
  return (
    `${MARK} rejected most: ${cut(shown(label), LABEL_WIDTH)}, ${figure(rejected)} of ${figure(examined)} records ` +
    `(${percent(rejected, examined)}), at offsets ${examplesText(examples, rejected)}`
  );
}

function treeLines(node: FunnelNodeReply, branch: string, below: string): Line[] {
  const children = node.children ?? [];
  return [
    { branch, node },
    ...children.flatMap((child, i) => {
      const isLast = i === children.length - 1;
      return treeLines(child, below + (isLast ? '└─ ' : '├─ '), below + (isLast ? '   ' : '│  '));
    }),
  ];
}
