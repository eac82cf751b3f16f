/**
 * End-to-end cases: the built service as a process of its own, stored segments read by its workers, replies over HTTP
 * on loopback.
 */
import { selectivityFilter } from '../../../test/support/datasets/orbit-filters.js';
import { orbitDataset } from '../../../test/support/datasets/orbit.js';
import { segmentBytes } from '../../../test/support/datasets/write.js';
import { framesSide } from '../frames.js';
import { type Case, type Engine, type Side } from '../../support/harness.js';
import { once } from '../../../test/support/once.js';
import { ENGINES } from '../programs.js';
import { processNanoseconds } from '../../../test/support/process-usage.js';
import type { ServiceProcess } from '../../../test/support/service-process.js';
import { scanBody, ScanClient, checksumOf } from './scan-client.js';
import { LOG, type Services } from './services.js';

/** Scans that run at once in the scaling case: two for each worker of the larger service. */
const SCANS_AT_ONCE = 4;
const FILTER = selectivityFilter(5);

export function scanCases(services: Services): Case[] {
  const { records } = services;
  const segment = once(() => segmentBytes(orbitDataset(), 'iggy', records));
  const cases = ENGINES.flatMap((engine): Case[] => {
    return [
      {
        name: 'stored segment over HTTP at 5 %, against the scan loop in process',
        engine,
        size: () => ({ records, bytes: services.logBytes }),
        ratio: 'speedup',
        sides: async () => [
          httpSide('HTTP, one worker', await services.with(engine, 1), 1),
          framesSide(engine, 'in process', segment(), FILTER),
        ],
      },
      {
        name: `${SCANS_AT_ONCE} stored segments over HTTP, two workers against one`,
        engine,
        size: () => ({ records: records * SCANS_AT_ONCE, bytes: services.logBytes * SCANS_AT_ONCE }),
        ratio: 'speedup',
        sides: async () => [
          httpSide('two workers', await services.with(engine, 2), SCANS_AT_ONCE),
          httpSide('one worker', await services.with(engine, 1), SCANS_AT_ONCE),
        ],
      },
    ];
  });
  return [...cases, groupsCase(services, ENGINES[0]!)];
}

/** A catalog costs the same whichever engine reads the records, so the default one is enough. */
function groupsCase(services: Services, engine: Engine): Case {
  const { records } = services;
  // A small run has few of them.
  const groups = Math.min(1000, records / 100);
  return {
    name: 'stored segment over HTTP by one of 1,000 bound groups, against the filter sent to a service without a catalog',
    engine,
    size: () => ({ records, bytes: services.logBytes }),
    ratio: 'cost',
    // By the processor time of the services: what others on the machine add to the clock hides the difference.
    sides: async () => {
      const withCatalog = await services.withGroups(engine, groups, FILTER);
      const without = await services.with(engine, 1);
      return [
        byProcessor(withCatalog, httpSide('by group', withCatalog, 1, { group: 'group-0' })),
        byProcessor(without, httpSide('filter sent', without, 1)),
      ];
    },
  };
}

/**
 * `scans` scans read the log at once, each to its end. It is timed until the last byte of the last reply; what came is
 * decoded after that, because the client shares the processors with the service. The checksum is of one reply, all must
 * agree.
 */
function httpSide(name: string, service: ServiceProcess, scans: number, entry: object = { filter: FILTER }): Side {
  const clients = Array.from({ length: scans }, () => new ScanClient(service.address));
  const body = scanBody({
    segments: [{ format: 'iggy', store: 'data', path: LOG, sealed: true }],
    filters: [{ id: 'bench', ...entry }],
  });
  return {
    name,
    async run() {
      const replies = await Promise.all(clients.map((client) => client.postForFrames(body)));
      return () => {
        const sums = replies.map(checksumOf);
        if (sums.some((sum) => sum !== sums[0])) throw new Error('scans of one log selected different records');
        return sums[0]!;
      };
    },
  };
}

/** The side, timed by what its service takes of the processors. */
function byProcessor({ pid }: ServiceProcess, side: Side): Side {
  return { ...side, now: () => processNanoseconds(pid) };
}
