/**
 * What it costs to compare the checksum of every record while it is scanned.
 */
import { selectivityFilter } from '../../../test/support/datasets/orbit-filters.js';
import { orbitDataset } from '../../../test/support/datasets/orbit.js';
import { sharedSegmentBytes } from '../../../test/support/datasets/write.js';
import { type Case } from '../../support/harness.js';
import { once } from '../../../test/support/once.js';
import { ENGINES } from '../programs.js';
import { sliceSide } from '../slices.js';

/** `scale` 1 is the real size; the smoke run passes a small fraction. */
export function checksumCases(scale: number): Case[] {
  const records = Math.max(50, Math.round(40_000 * scale));
  const segment = once(() => sharedSegmentBytes(orbitDataset(), 'iggy', records, { hasChecksums: true }));
  const filters = [selectivityFilter(5)];
  return ENGINES.map((engine) => ({
    name: 'orbit JSON with checksums, against the same scan without',
    engine,
    size: () => ({ records, bytes: segment().byteLength }),
    ratio: 'cost',
    sides: () => [
      sliceSide(engine, 'with checksums', segment(), filters, { verify_checksums: true }),
      sliceSide(engine, 'without', segment(), filters),
    ],
  }));
}
