/** Formats numbers for messages. The first call of `toLocaleString` loads locale data, which takes longer than a short scan. */

/** Formats a number with thousands separators. */
export function figure(value: number): string {
  return Number.isSafeInteger(value) ? String(value).replaceAll(/\B(?=(\d{3})+$)/g, ',') : value.toLocaleString('en');
}
