/**
 * Writing JSON values to the kernel's tape, against copying them out in parts as large values need. What the
 * tables call a record is a cell here.
 */
import { READ_BUFFER_BYTES } from '../../../src/core/limits/limits.js';
import { type Case, Checksum, type Side } from '../../support/harness.js';
import { once } from '../../../test/support/once.js';
import { ENGINES, LIMITS, theKernel } from '../programs.js';
import { orbitDataset } from '../../../test/support/datasets/orbit.js';
import { Random } from '../../../test/support/datasets/random.js';
import { webhooksDataset } from '../../../test/support/datasets/webhooks.js';
import { JsonKernelWalker } from '../../../src/engine/codec/json/kernel-walker.js';
import { TapeParts } from '../../../src/engine/codec/tape-parts.js';
import type { Path } from '../../../src/core/record/path.js';
import { SLOT_ARRAY } from '../../../src/core/record/slots.js';
import { ValueTape } from '../../../src/core/record/value-tape.js';

/** Elements of a wide array. */
const WIDE = 10_000;
/** Bytes that one run writes at the real size. */
const RUN_BYTES = 16 << 20;

/** What fills the read buffer, and where the arrays and objects to write are in it. */
interface Values {
  readonly bytes: Uint8Array;
  readonly ranges: Int32Array;
  /** Cells of all of them. */
  readonly cells: number;
}

/** Empty where this machine has no kernel. `scale` 1 is the real size. */
export function tapeCases(scale: number): Case[] {
  if (!ENGINES.includes('kernel')) return [];
  const orbit = () => Array.from({ length: 1500 }, (_, index) => orbitDataset().record(index).payload);
  const webhooks = () => Array.from({ length: 90 }, (_, index) => webhooksDataset().record(index).payload);
  return [
    tapeCase('the short array of an orbit record', scale, () => valuesOf(orbit(), ['changed'])),
    tapeCase('whole orbit records', scale, () => valuesOf(orbit(), [])),
    tapeCase('whole webhooks', scale, () => valuesOf(webhooks(), [])),
    ...Object.entries(ELEMENTS).map(([name, elementOf]) =>
      tapeCase(`an array of ${WIDE.toLocaleString('en')} ${name}`, scale, () => valuesOf([wideArray(elementOf)], [])),
    ),
  ];
}

const ELEMENTS: Readonly<Record<string, (random: Random, index: number) => string>> = {
  integers: (random) => String(random.below(10 ** random.between(1, 6))),
  decimals: (random) => String(random.below(1_000_000) / 100),
  'doubles of 17 digits': (random) =>
    `0.${random.between(10 ** 8, 10 ** 9 - 1)}${random.between(10 ** 7, 10 ** 8 - 1)}`,
  strings: (random) => `"${'abcdefghijklmnopqrstuvwxyz'.slice(random.below(26))}"`,
  objects: (random, index) =>
    `{"id":${index},"state":"${random.pick(['idle', 'busy', 'lost'])}","level":${random.below(1000) / 10},"on":true}`,
};

function wideArray(elementOf: (random: Random, index: number) => string): Uint8Array {
  const random = new Random();
  random.place(1, 0);
  return Buffer.from(`[${Array.from({ length: WIDE }, (_, index) => elementOf(random, index)).join()}]`);
}

/** The payloads as far as the read buffer takes them, and what stands at `path` in them. */
function valuesOf(payloads: readonly Uint8Array[], path: Path): Values {
  const bytes = theKernel().readBuffer;
  const walker = new JsonKernelWalker(theKernel(), [path], LIMITS);
  const tape = new ValueTape();
  const ranges: number[] = [];
  let at = 0;
  for (const payload of payloads) {
    if (at + payload.length > READ_BUFFER_BYTES) break;
    bytes.set(payload, at);
    walker.walk(bytes, at, at + payload.length);
    at += payload.length;
    if (walker.slots.kinds[0]! < SLOT_ARRAY) continue;
    ranges.push(walker.slots.starts[0]!, walker.slots.ends[0]!);
    walker.writeTape(tape, bytes, 0);
  }
  return { bytes: bytes.slice(0, at), ranges: Int32Array.from(ranges), cells: tape.count };
}

function tapeCase(name: string, scale: number, make: () => Values): Case {
  const values = once(make);
  const valueBytes = once(() =>
    values().ranges.reduce((sum, place, index) => sum + (index % 2 === 0 ? -place : place), 0),
  );
  const passes = once(() => Math.max(1, Math.round((RUN_BYTES * scale) / valueBytes())));
  return {
    name: `${name}, written to a tape, against writing in parts`,
    engine: 'kernel',
    size: () => ({ records: values().cells * passes(), bytes: valueBytes() * passes() }),
    ratio: 'speedup',
    sides: () => {
      const { readBuffer, exports } = theKernel();
      readBuffer.set(values().bytes);
      const parts = new TapeParts(theKernel(), exports.writeJsonTapePart);
      const tape = new ValueTape();
      return [
        tapeSide('kernel', values(), passes(), (start) => exports.writeJsonTape(start, 0)),
        tapeSide('in parts', values(), passes(), (start) => {
          tape.clear();
          exports.beginJsonValue(start);
          parts.writeTape(tape);
          return tape.count;
        }),
      ];
    },
  };
}

/** `writeTape` puts the value at `start` of the read buffer on an empty tape and returns how many cells it takes. */
function tapeSide(name: string, { ranges }: Values, passes: number, writeTape: (start: number) => number): Side {
  return {
    name,
    run() {
      const checksum = new Checksum();
      for (let pass = 0; pass < passes; pass++) {
        for (let at = 0; at < ranges.length; at += 2) checksum.add(writeTape(ranges[at]!));
      }
      return checksum.value;
    },
  };
}
