/** Formats numbers for messages. The first call of `toLocaleString` loads locale data, which takes longer than a short scan. */

/** Formats a number with thousands separators. */
export function figure(value: number): string {
  return Number.isSafeInteger(value) ? String(value).replaceAll(/\B(?=(\d{3})+$)/g, ',') : value.toLocaleString('en');
}

/** Formats a whole percentage. Never rounds to 0% or 100%: 1 of 1,000 is `<1%`. */
export function percent(part: number, whole: number = 1): string {
  if (part === 0 || whole === 0) return '0%';
  const rounded = Math.round((100 * part) / whole);
  if (rounded === 0) return '<1%';
  return rounded === 100 && part < whole ? '>99%' : `${rounded}%`;
}
