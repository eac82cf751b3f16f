/** An unclean election cuts off a transaction's abort marker, and its producer's next commit then covers its records. */
import { describe, expect, it } from 'vitest';
import { Consumer, LIBRARIES } from './consumer.js';
import { type Base, Stage } from './stage.js';

const PRODUCER = 1;
const WITHOUT_MARKERS = { library: LIBRARIES.old, isCommitted: true };
const ONE_BATCH = { partitionBytesMax: 1, waitMs: 0 };

/** Writes the matches 0, 1 and 2. Only 1 is in the transaction, whose marker is at 3. */
function writeAborted(base: Base): void {
  base.write('a');
  base.write('a', { producer: PRODUCER });
  base.write('a');
  base.log().endTransaction(PRODUCER, 'abort');
}

/** Also writes the match 4. */
function commitInstead(base: Base): void {
  base.log().elect(undefined, 3);
  base.log().endTransaction(PRODUCER, 'commit');
  base.write('a');
}

describe('a consumer that has just read past the aborted records', () => {
  const stage = new Stage({ kafka: { fetch_once: 'false' } });

  async function passAborted(reader: Consumer): Promise<void> {
    await reader.read(1, ONE_BATCH);
    await reader.poll(ONE_BATCH);
    expect(reader.got).toEqual([0]);
  }

  it("doesn't go back for them, in a view as at the broker", async () => {
    const base = stage.base();
    writeAborted(base);
    const direct = await Consumer.open(stage.broker.address, { [base.name]: 0 }, WITHOUT_MARKERS);
    const ofView = await stage.open({ [await base.view('a')]: 0 }, WITHOUT_MARKERS);
    for (const reader of [direct, ofView]) await passAborted(reader);
    // The view's consumer gets no marker, so only its connection knows how far it is.
    expect([direct.place.offset, ofView.place.offset]).toEqual([2, 1]);
    commitInstead(base);
    for (const reader of [direct, ofView]) expect(await reader.read(3)).toEqual([0, 2, 4]);
  });

  it('gets them on the same connection if it has had no marker, and names the new leader epoch', async () => {
    const base = stage.base();
    writeAborted(base);
    const reader = await stage.open({ [await base.view('a')]: 0 }, { library: LIBRARIES.unknown, isCommitted: true });
    await passAborted(reader);
    commitInstead(base);
    await reader.findLeaders();
    expect(await reader.read(4)).toEqual([0, 1, 2, 4]);
  });
});

describe.each(['false', 'true'])('with fetch_once %s, a consumer that connects afterwards', (fetch_once) => {
  const stage = new Stage({ kafka: { fetch_once } });

  it.each(['old', 'java'])('gets the records that another has seen as aborted (%s client)', async (name) => {
    const [base, terms] = [stage.base(), { library: LIBRARIES[name], isCommitted: true }];
    const start = { [await base.view('a')]: 0 };
    writeAborted(base);
    expect(await (await stage.open(start, terms)).read(2)).toEqual([0, 2]);
    commitInstead(base);
    expect(await (await stage.open(start, terms)).read(4)).toEqual([0, 1, 2, 4]);
  });
});
