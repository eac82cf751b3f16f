/**
 * A whole service with a catalog and one stored partition, `fleet/telemetry/0`, for tests of the client and its examples.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { encodeHeaders } from '../../../src/engine/segment/header-encode.js';
import { encodeIggySegment } from '../segment/iggy-frames.js';
import { newCatalog } from '../catalog/catalog.js';
import { serviceWith, stopServices, type TestService } from '../http-service.js';

export interface FleetRecord {
  readonly payload: string;
  readonly severity?: number;
  readonly team?: string;
}

/** What every test finds: offsets 0…6. */
export const FLEET: readonly FleetRecord[] = [
  { payload: '{"satellite":"A1","mode":"safe"}' },
  { payload: '{"satellite":"A1","battery":17}', severity: 4, team: 'power' },
  { payload: '{"satellite":"B2","mode":"nominal"}', severity: 1, team: 'power' },
  { payload: '{"not": JSON at all', severity: 3, team: 'nobody' },
  { payload: '{"satellite":"A1","battery":90}' },
  { payload: '{"satellite":"A1","mode":"nominal","battery":91}' },
  { payload: '{"satellite":"C3","battery":5}', severity: 5, team: 'orbit' },
];

export interface FleetService {
  readonly service: TestService;
  stop(): Promise<void>;
}

/** Starts it; records of `without` are left out, so that a test can do without what cannot be read. */
export async function fleetService(
  records: readonly FleetRecord[] = FLEET,
  settings: Record<string, string> = {},
): Promise<FleetService> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-fleet-'));
  mkdirSync(join(folder, 'fleet/telemetry/0'), { recursive: true });
  const frames = records.map(({ payload, severity, team }, offset) => ({
    offset,
    payload: Buffer.from(payload),
    timestamp: BigInt(1_700_000_000_000_000 + offset),
    headers: encodeHeaders([
      ...(severity === undefined ? [] : [{ key: 'severity', value: { kind: 'u8', value: severity } } as const]),
      ...(team === undefined ? [] : [{ key: 'team', value: { kind: 'string', value: team } } as const]),
    ]),
  }));
  writeFileSync(join(folder, 'fleet/telemetry/0/00000000000000000000.log'), encodeIggySegment(frames));
  const { catalog, remove } = await newCatalog();
  const service = await serviceWith({ WINNOW_STORES_DATA: folder, ...settings }, { catalog });
  return {
    service,
    stop: async () => {
      await stopServices();
      await remove();
      rmSync(folder, { recursive: true });
    },
  };
}
