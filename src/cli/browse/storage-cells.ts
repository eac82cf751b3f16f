/** The columns of `winnow topics` that say how a broker keeps a topic. No cell has a space, so that `awk` can split them. */
import { NO_LIMIT } from '../../connectors/remote/storage.js';
import type { TopicStorage } from '../../api/browse/topics.js';

export const STORAGE_HEADINGS = ['SIZE', 'RETENTION', 'COMPACTED'];

type Units = Readonly<Record<string, number>>;

const BYTE_UNITS: Units = { B: 1, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 };
const TIME_UNITS: Units = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

const UNKNOWN_CELL = '-';

/** Returns no cells if the broker reports neither size, retention nor compaction. */
export function storageCells(topic: TopicStorage): string[] {
  const { size_bytes: size, is_compacted: isCompacted } = topic;
  const cells = [
    size === undefined ? UNKNOWN_CELL : inUnits(size, BYTE_UNITS),
    retentionText(topic),
    isCompacted === undefined ? UNKNOWN_CELL : isCompacted ? 'yes' : 'no',
  ];
  return cells.every((cell) => cell === UNKNOWN_CELL) ? [] : cells;
}

function retentionText({ retention_ms: ms, retention_bytes: bytes }: TopicStorage): string {
  if (ms === NO_LIMIT && bytes === NO_LIMIT) return 'forever';
  const limit = (amount: number | undefined, units: Units): string[] =>
    amount === undefined || amount === NO_LIMIT ? [] : [inUnits(amount, units)];
  return [...limit(ms, TIME_UNITS), ...limit(bytes, BYTE_UNITS)].join(',') || UNKNOWN_CELL;
}

function inUnits(amount: number, units: Units): string {
  const [name, size] = Object.entries(units).findLast(([, one]) => one <= Math.max(amount, 1))!;
  return `${Number((amount / size).toFixed(1))}${name}`;
}
