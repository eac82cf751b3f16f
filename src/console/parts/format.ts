/** Writes counts, sizes and times for people. A figure that isn't known is "unavailable", never 0. */

export const UNAVAILABLE = 'unavailable';

const WHOLE = new Intl.NumberFormat('en');
const BYTE_UNITS = ['B', 'kB', 'MB', 'GB', 'TB', 'PB', 'EB'];
const TIME_UNITS = { day: 86_400_000, h: 3_600_000, min: 60_000, s: 1000 };

export function sumOf(counts: readonly number[]): number {
  return counts.reduce((sum, count) => sum + count, 0);
}

export function countText(count: number | undefined): string {
  return count === undefined ? UNAVAILABLE : WHOLE.format(count);
}

/** Such as "1 record" or "1,200 records". */
export function counted(count: number, one: string, many: string = `${one}s`): string {
  return `${countText(count)} ${count === 1 ? one : many}`;
}

/** Such as "3 malformed, 1 too_large". */
export function reasonsText(counts: Readonly<Record<string, number>>): string {
  const texts = Object.entries(counts).map(([reason, count]) => `${countText(count)} ${reason}`);
  return texts.join(', ');
}

/** Describes `held_back`: the partitions whose newest records can't be read because a transaction is still open. */
export function heldBackText(partitions: number): string {
  return `An open transaction hides the newest records of ${counted(partitions, 'partition')}.`;
}

/** Describes `torn_bytes`: bytes of incomplete writes in segment files. */
export function tornText(bytes: number): string {
  return `The sample skips ${counted(bytes, 'byte')} of unfinished writes, which are not records.`;
}

export function bytesText(bytes: number | undefined): string {
  if (bytes === undefined) return UNAVAILABLE;
  const step = Math.floor(Math.log10(Math.max(bytes, 1)) / 3);
  return `${Number((bytes / 1000 ** step).toPrecision(3))} ${BYTE_UNITS[step]}`;
}

/** Such as "7 days" or "1.5 h". */
export function durationText(ms: number): string {
  const [unit, unitMs] = Object.entries(TIME_UNITS).find(([, length]) => ms >= length) ?? ['ms', 1];
  const count = Number((ms / unitMs).toFixed(1));
  return unit === 'day' ? counted(count, unit) : `${count} ${unit}`;
}

/** Writes microseconds since 1970 in the browser's time zone, such as `2026-01-31 08:00:00.250`. */
export function timeText(micros: number | bigint | string): string {
  const ms = Math.floor(Number(micros) / 1000);
  const shifted = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000);
  return Number.isNaN(shifted.getTime()) ? `${micros} µs` : shifted.toISOString().replace('T', ' ').slice(0, -1);
}

/** Names the zone that `timeText` writes a time in, such as `UTC` or `UTC+5:30`. It changes with summer time. */
export function zoneText(micros: number | bigint | string): string {
  const ahead = -new Date(Number(micros) / 1000).getTimezoneOffset();
  if (!ahead) return 'UTC';
  const [hours, minutes] = [Math.floor(Math.abs(ahead) / 60), Math.round(Math.abs(ahead) % 60)];
  return `UTC${ahead > 0 ? '+' : '-'}${hours}${minutes === 0 ? '' : `:${String(minutes).padStart(2, '0')}`}`;
}

/** A time with its zone, for where no column heading names the zone. */
export function zonedTimeText(micros: number | bigint | string): string {
  return `${timeText(micros)} ${zoneText(micros)}`;
}

/** Such as "5 min ago". A time that is far away is written as a date. */
export function agoText(micros: number | bigint | string): string {
  const seconds = (Date.now() - Number(micros) / 1000) / 1000;
  if (seconds < -60 || seconds > 30 * 86_400) return timeText(micros).replace(/ \d\d:.*/, '');
  if (seconds < 60) return 'just now';
  if (seconds < 3_600) return `${Math.floor(seconds / 60)} min ago`;
  return seconds < 86_400
    ? `${Math.floor(seconds / 3_600)} h ago`
    : `${counted(Math.floor(seconds / 86_400), 'day')} ago`;
}
