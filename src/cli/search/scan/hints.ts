/** The hints that `winnow scan` prints after the summary of a file. */
import type { ScanQuery } from '../../../engine/scan/plan/query.js';
import { openFile } from '../../../engine/source/files/stored-file.js';
import { isDockerLog, mayHaveParts } from '../../input/docker.js';
import { unsealedHints } from '../../input/file-hints.js';
import { STEP_BYTES } from '../../input/limits.js';
import type { SegmentArguments } from '../../input/segment-argument.js';
import { headOfFile } from '../../input/segment-format.js';
import { textKindForScan } from '../../input/text-kind.js';
import type { ScanReport } from './pages.js';

export const DOCKER_PARTS = 'Docker splits lines of over 16 KiB, and a scan tests each part. winnow grep joins them.';

/** Returns the hints that apply to a finished scan of a file. A scan of a broker needs none. */
export async function collectHints(
  file: string,
  options: SegmentArguments & { readonly codec?: string | undefined },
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
  if (segment.format === 'ndjson' && hasDockerParts(file)) hints.push(DOCKER_PARTS);
  return hints;
}

function hasDockerParts(file: string): boolean {
  using source = openFile(file);
  const head = Buffer.allocUnsafe(Math.min(STEP_BYTES, source.length));
  return isDockerLog(head.subarray(0, source.read(0, head, 0, head.length))) && mayHaveParts(source, 0, source.length);
}
