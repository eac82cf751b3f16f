/** Prints what `winnow topics` has found: a table at the end, or a line of JSON for each topic at once. */
import { pathPart } from '../../api/service-path.js';
import { timeOf } from '../../engine/scan/describe/record-text.js';
import type { TopicEntry } from '../../api/browse/topics.js';
import { EXIT_TROUBLE, STANDARD_OUTPUT } from '../command-output.js';
import { aligned, figure, partitionsText, shown } from '../terminal-text.js';
import { STORAGE_HEADINGS, storageCells } from './storage-cells.js';

const HEADINGS = ['TOPIC', 'PARTITIONS', 'RECORDS', 'NEWEST'];

interface Naming {
  /** Only for a service's topics. */
  readonly source?: string;
  readonly hasStream: boolean;
  /** True to percent-encode the names, so that they can be pasted into an address. */
  readonly isPath: boolean;
}

export class TopicTable {
  readonly problems: string[] = [];
  private readonly isJson: boolean;
  private readonly rows: string[][] = [];

  constructor(isJson: boolean) {
    this.isJson = isJson;
  }

  add({ stream, ...entry }: TopicEntry, { source, hasStream, isPath }: Naming): void {
    const parts = [source ?? [], hasStream ? stream : [], entry.topic].flat();
    const name = shown((isPath ? parts.map(pathPart) : parts).join('/'));
    const { records, problem, newest_timestamp: newest = 0 } = entry;
    const time = timeOf(BigInt(newest));
    if (this.isJson)
      STANDARD_OUTPUT.out(JSON.stringify({ source, ...(hasStream && { stream }), ...entry, newest_time: time }));
    // A view's empty topic has no figures. Only a service can say which Winnow the view belongs to.
    const noFigures = entry.is_other_view
      ? [source === undefined ? 'view' : problem!.detail, '-']
      : ['unknown', 'unknown'];
    const figures = records === undefined ? noFigures : [figure(records), time ?? '-'];
    this.rows.push([
      entry.is_view ? `${name} (view)` : name,
      figure(entry.partition_count),
      ...figures,
      ...storageCells(entry),
    ]);
    const ids = entry.partitions?.flatMap((one) => (one.problem === undefined ? [] : [one.partition]));
    // A view's topic has no figures, but nothing is wrong with it.
    if (problem === undefined || entry.is_other_view) return;
    this.problems.push(`${name}${ids ? `, ${partitionsText(ids)}` : ''}: ${shown(problem.detail)}`);
  }

  /** Returns the exit code. `mayHaveGaps` is true unless every offset is a record. */
  end(ifEmpty: string, mayHaveGaps: boolean): number {
    const { out, error } = STANDARD_OUTPUT;
    const { rows, problems } = this;
    const headings = rows.some((row) => row.length > HEADINGS.length) ? [...HEADINGS, ...STORAGE_HEADINGS] : HEADINGS;
    if (rows.length + problems.length === 0) error(`winnow topics: ${ifEmpty}`);
    if (rows.length > 0 && !this.isJson) {
      for (const line of aligned([headings, ...rows], [0, 3, 5, 6])) out(line);
      if (mayHaveGaps) error('RECORDS counts offsets. Compaction and transactions leave fewer records.');
    }
    for (const problem of problems) error(`winnow topics: ${problem}`);
    return problems.length > 0 ? EXIT_TROUBLE : 0;
  }
}
