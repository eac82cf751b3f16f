/** Lists the engines that read records, so that one test can run on all of them. */
import { programInputs } from '../../../src/engine/scan/compile/program-inputs.js';
import { newKernel } from '../kernel.js';
import { cachedRegexEngine } from '../filter/regex-engine.js';
import { ADAPTER_ENGINE, type WalkerEngine } from './walker-engine.js';

/** One instance for all, as a worker has: whoever comes next finds what the one before left. */
const kernel = newKernel();
const { frames } = kernel;

export const KERNEL_ENGINE: WalkerEngine = {
  name: 'kernel',
  stage: kernel.readBuffer,
  tape: kernel.tape,
  makeWalker: (paths, limits) => programInputs(cachedRegexEngine, limits, kernel).makeWalker('json', paths, limits),
  programInputs: (limits) => programInputs(cachedRegexEngine, limits, kernel),
  announce(records) {
    for (const [row, { start, payloadEnd, end }] of records.entries()) {
      frames.payloadStarts[row] = start;
      frames.payloadEnds[row] = payloadEnd;
      frames.frameEnds[row] = end;
    }
    frames.begin(records.length);
  },
  moveTo(index) {
    frames.row = index;
  },
};

/** The word of a state in `workers/kernel/json/shapes/shapes.ts` that says for how many bytes the shape cache pauses. */
const PAUSE_BYTES_WORD = 4;

/** The shape cache answers most valid payloads, and would hide a mistake of the bitmaps. These walkers pause it. */
export const BITMAPS_ENGINE: WalkerEngine = {
  ...KERNEL_ENGINE,
  name: 'kernel without its shape cache',
  makeWalker(paths, limits) {
    const walker = KERNEL_ENGINE.makeWalker(paths, limits);
    kernel.walkerShapes.load(walker);
    new Int32Array(kernel.buffer, kernel.exports.WALKER_SHAPES_AT.value)[PAUSE_BYTES_WORD] = 2 ** 31 - 1;
    // The previous walker must load its own state again.
    kernel.pathOwner = null;
    return walker;
  },
};

export const WALKER_ENGINES: readonly WalkerEngine[] = [ADAPTER_ENGINE, KERNEL_ENGINE];
