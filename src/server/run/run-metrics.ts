/**
 * The metrics that running a scan records. Only a type is imported, so the command line never loads the metrics
 * library.
 */
import type { Metrics } from '../metrics/metrics.js';

export type RunMetrics = Pick<
  Metrics,
  'recordSlice' | 'recordPage' | 'recordRefusal' | 'recordAdmissionWait' | 'recordTurn' | 'scanStarted'
>;

function ignore(): void {}

/** For a process that is never scraped. */
export const NO_METRICS: RunMetrics = {
  recordSlice: ignore,
  recordPage: ignore,
  recordRefusal: ignore,
  recordAdmissionWait: ignore,
  recordTurn: ignore,
  scanStarted: () => ignore,
};
