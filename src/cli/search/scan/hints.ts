/** The hints that `winnow scan` prints after the summary of a file. */
import type { ScanQuery } from '../../../scan/plan/query.js';
import { isDockerLog } from '../../input/docker.js';
import { transactionNotes, unsealedHints } from '../../input/file-hints.js';
import type { SegmentArguments } from '../../input/segment-argument.js';
import { headOfFile } from '../../input/segment-format.js';
import { textKindForScan } from '../../input/text-kind.js';
import type { ScanReport } from './pages.js';

/** Returns the hints that apply to a finished scan of a file. A scan of a broker needs none. */
export async function hintsFor(
  file: string,
  options: SegmentArguments & { readonly from?: string; readonly codec?: string | undefined },
  query: ScanQuery,
  report: ScanReport,
): Promise<string[]> {
  const [segment] = query.place.segments ?? [];
  if (segment === undefined) return [];
  const hints = await unsealedHints(file, options, report.damagePosition);
  if (segment.format === 'ndjson' && report.matched === 0 && report.rejected <= 1 && options.codec !== 'text') {
    const kind = textKindForScan(headOfFile(file).bytes);
    if (kind !== undefined) hints.push(kind);
  }
  if (segment.format === 'ndjson' && report.matched === 0 && isDockerLog(Buffer.from(headOfFile(file).bytes)))
    hints.push('Docker splits lines of over 16 KiB, and a scan tests each part. winnow grep joins them.');
  if (segment.format !== 'kafka') return hints;
  return [...hints, ...(await transactionNotes(file, Number(options.from ?? 0), report.nextScanOffset ?? 0))];
}
