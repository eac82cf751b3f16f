/** What a scan's token knows of a log that its records identify. */
import { expect, it, onTestFinished } from 'vitest';
import { cliAsker } from '../../src/cli/local-engine.js';
import { PROCESS_CLOCK } from '../../src/core/clock.js';
import { scanPage } from '../../src/run/scan-page.js';
import type { StartInput } from '../../src/wire/scan-request.js';
import { IggyStandIn } from '../support/iggy/stand-in.js';
import { SearchStage } from '../support/search/search-stage.js';

const { signal } = new AbortController();

it('notices a purge after a scan that started at the end and read nothing', async () => {
  const iggy = await IggyStandIn.start();
  onTestFinished(() => iggy.close());
  iggy.createTopic('s', 't');
  iggy.append('s', 't', 0, ['{}', '{}']);
  const stage = await SearchStage.start({ WINNOW_BROKERS_IGGY: iggy.url() });
  onTestFinished(() => stage.close());
  const place = { v: 1, broker: 'iggy', source: { stream: 's', topic: 't' }, partition_id: 0 };
  const filters = [{ id: 'f', dialect: 'cel', filter_text: 'true' }];
  const scan = (start: StartInput) =>
    scanPage(stage.runtime.runner, { request: { ...place, filters, start } }, cliAsker(PROCESS_CLOCK), signal);
  const { continuation } = await scan({ offset: 2 });
  expect(await scan({ continue: continuation })).toMatchObject({ examined: 0 });
  iggy.purge('s', 't');
  iggy.append('s', 't', 0, ['{}', '{}', '{}']);
  await expect(scan({ continue: continuation })).rejects.toMatchObject({ code: 'source_changed' });
});
