/** A view's figures of bytes are those on its consumer's socket (docs/contract/kafka-progress.md). */
import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { packZstd } from '../../../../src/engine/segment/kafka/zstd.js';
import { LIBRARIES, type Terms } from './consumer.js';
import { type Base, Stage } from './stage.js';

const ZSTD = [4, (bytes: Uint8Array) => Uint8Array.from(packZstd(bytes, 3) ?? [])] as const;

/** Appends batches with one record for each character of `kinds`. They shrink to about a sixth. */
function write(base: Base, batches: number, kinds: string): void {
  const log = base.log();
  for (let batch = 0; batch < batches; batch++) {
    const values = kinds.split('').map((kind, at) => {
      const id = createHash('sha256').update(`${log.end + at}`);
      return JSON.stringify({ kind, id: id.digest('hex'), text: '-'.repeat(150) });
    });
    log.append(values, { codec: ZSTD });
  }
}

/** Reads to the end. Returns the bytes on the socket, less those that replies have even without a batch. */
async function bytesOnSocket(stage: Stage, topic: string, end: number, terms: Partial<Terms> = {}): Promise<number> {
  const consumer = await stage.open({ [topic]: end }, terms);
  const poll = async (): Promise<number> => {
    const before = await consumer.bytesRead();
    await consumer.poll();
    return (await consumer.bytesRead()) - before;
  };
  // The first one also connects.
  await poll();
  const framing = await poll();
  let bytes = 0;
  for (consumer.place.offset = 0; consumer.place.offset < end;) bytes += (await poll()) - framing;
  return bytes;
}

async function expectFigures(stage: Stage, base: Base, terms: Partial<Terms>): Promise<void> {
  const view = await base.view('a');
  const whole = await bytesOnSocket(stage, base.name, base.log().end);
  const sent = await bytesOnSocket(stage, view, base.log().end, terms);
  const { listener } = await stage.winnow.view(view).status();
  for (const [name, bytes] of [
    ['bytes_examined', whole],
    ['bytes_returned', sent],
    ['bytes_avoided', whole - sent],
  ] as const) {
    // Lengths are varints, and the share of a batch that takes several fetches is rounded.
    expect(listener![name] / bytes, name).toBeCloseTo(1, 2);
    expect(await stage.metric(`view_${name}_total`, { view })).toBe(listener![name]);
  }
}

describe.each(['true', 'false'])('for a topic in zstd with fetch_once = %s', (fetch_once) => {
  const stage = new Stage({ kafka: { fetch_once } });

  it.each<[string, Partial<Terms>]>([
    ['has every codec', {}],
    ['gets gzip', { library: LIBRARIES.unknown }],
    ['has a small fetch size', { partitionBytesMax: 8192 }],
  ])('the status and the metrics count the bytes on the socket of a consumer that %s', async (_, terms) => {
    const base = stage.base();
    write(base, 200, '.........a'.repeat(5));
    await expectFigures(stage, base, terms);
  });
});

describe('with compression = none', () => {
  const stage = new Stage({ kafka: { compression: 'none' } });

  it('replies that are larger than the stored batches count against the bytes saved', async () => {
    const base = stage.base();
    write(base, 10, 'a'.repeat(50));
    write(base, 200, `${'.'.repeat(49)}a`);
    await expectFigures(stage, base, { partitionBytesMax: 16_384 });
  });
});
