/** Times `POST /v1/search` on a service that has answered it before. It needs Linux. */
import type { SearchFrame } from '../../../src/api/browse/search.js';
import { usageOf } from '../../../test/support/process-usage.js';
import { PATIENT_SETTINGS, type ServiceProcess, startService } from '../../../test/support/service-process.js';
import type { TimedCommand } from '../../support/time-command.js';
import type { Stage } from './stage.js';

/** V8 still optimises during the second search. */
export const WARM_UP_SEARCHES = 3;

/** `main` is the command of a build. */
export function serviceOn({ broker, registry }: Stage, main: string): Promise<ServiceProcess> {
  const settings = { WINNOW_BROKERS_KAFKA: `kafka://${broker}`, WINNOW_SCHEMAS_REGISTRY_URL: registry };
  return startService({ ...PATIENT_SETTINGS, ...settings }, [], main);
}

/** Follows continuations to the end of the topic. The output is the `record` frames. */
export async function timeSearch({ address, pid }: ServiceProcess, request: object): Promise<TimedCommand> {
  const before = usageOf(pid)!;
  const startMs = performance.now();
  let out = '';
  let end: SearchFrame<'end'> | undefined;
  do {
    const reply = await fetch(`${address}/v1/search`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ ...request, continuation: end?.continuation }),
    });
    const frames = (await reply.text()).trimEnd().split('\n');
    for (const frame of frames) if (frame.startsWith('{"frame":"record"')) out += `${frame}\n`;
    const last = JSON.parse(frames.at(-1)!) as SearchFrame;
    if (last.frame !== 'end') throw new Error(`The search failed: ${frames.at(-1)}`);
    end = last;
  } while (end.stop !== 'end_of_range');
  const wallMs = performance.now() - startMs;
  const { allThreadsMs, peakRssBytes } = usageOf(pid)!;
  return { out, wallMs, processorMs: allThreadsMs - before.allThreadsMs, peakMiB: peakRssBytes / 2 ** 20 };
}
