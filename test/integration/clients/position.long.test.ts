/**
 * What each kind of marker does to librdkafka's `position()` and to its commit at close
 * (docs/reference/supported-systems.md).
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { cel } from '../../../src/client/client.js';
import { confluentFolder } from '../../support/consumers/libraries.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { Scene, type Topic } from '../proxy/scene.js';

const PROGRAM = 'test/integration/clients/programs/position.py';
const PROGRAM_MS_MAX = 50_000;
/** One batch, so the matches and the marker behind them reach the client's queue together. */
const PATTERN = '..x.x...x...';
const MATCHES = [2, 4, 8];
const END = PATTERN.length;
/** Two of librdkafka's threads race at close, and about four closes in five lose the matches. */
const CLOSES_MAX = 30;

const NAME = 'client.software.name=librdkafka-manual-store';
const MANUAL_STORE = [NAME, 'enable.auto.offset.store=false'];

let scene: Scene;
let base: Topic;
let view: Topic;
let groups = 0;

/** Returns a program of a new group, or of `group`. Each call runs it once, for at most that many records. */
function programOn(topic: Topic, settings: readonly string[], group = `${view.name}-${++groups}`) {
  return async (recordsMax = END): Promise<{ offsets: number[]; position: number }> => {
    const parameters = [PROGRAM, scene.address, topic.name, group, `${recordsMax}`, ...settings];
    const options = { env: { ...process.env, PYTHONPATH: confluentFolder() }, timeout: PROGRAM_MS_MAX };
    return JSON.parse((await promisify(execFile)('python3', parameters, options)).stdout);
  };
}

beforeAll(async () => {
  scene = await Scene.on(sharedBroker());
  base = await scene.topic();
  await scene.write(base, PATTERN);
  await scene.listen();
  view = await scene.view(base);
}, 120_000);
afterAll(() => scene.stop());

describe('librdkafka', { timeout: 120_000 }, () => {
  it('by default loses no unread match at close, and its position stays behind the last match', async () => {
    const run = programOn(view, []);
    expect((await run(1)).offsets).toEqual([2]);
    expect(await run()).toEqual({ offsets: [4, 8], position: 9 });
  });

  it('with a manual store loses no unread match at close, and its position reaches the end', async () => {
    const run = programOn(view, MANUAL_STORE);
    expect((await run(1)).offsets).toEqual([2]);
    expect(await run()).toEqual({ offsets: [4, 8], position: END });
    expect(await run()).toEqual({ offsets: [], position: END });
  });

  it('with a manual store reaches the end of a partition without matches', async () => {
    const empty = await scene.view(base, cel`level == "none"`);
    expect(await programOn(empty, MANUAL_STORE)()).toEqual({ offsets: [], position: END });
  });

  it("with a manual store reaches the end under a group's filter", async () => {
    const group = await scene.group(base, 'manual');
    const run = programOn(base, [...MANUAL_STORE, `client.id=${group}`], group);
    expect(await run()).toEqual({ offsets: MATCHES, position: END });
  });

  // This is why the full marker isn't the default.
  it('with the full marker and an automatic store can commit past unread matches at close', async () => {
    let afterRestart = MATCHES;
    for (let closes = 0; closes < CLOSES_MAX && afterRestart.length > 0; closes++) {
      const run = programOn(view, [NAME]);
      expect((await run(1)).offsets).toEqual([2]);
      afterRestart = (await run()).offsets;
    }
    expect(afterRestart).toEqual([]);
  });
});
