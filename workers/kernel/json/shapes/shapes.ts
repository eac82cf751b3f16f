/**
 * The shape cache: a fast path that validates a JSON payload by comparing it with earlier payloads
 * (docs/internals/architecture.md, "JSON shapes"). `steps.ts` defines its terms.
 *
 * It answers "valid" or "can't tell". On "can't tell" the caller runs the full parser, `json-bitmaps.ts` ("the
 * bitmaps"), so every error comes from there. A *step* is the text between two scalars, such as `,"name":`.
 *
 * Each user of the cache, which is a compiled filter's parser or prefilter, has a **state**. The calling TypeScript
 * code swaps it in first (`src/core/shape-states.ts`). A state of zeros has learnt nothing. The paths that the filter
 * reads and the depth limit are built into the steps, so they must be the same in every call with one state.
 */
import { isSpace } from '../json-bitmaps';
import { nodeAt } from '../../paths';
import { resetVisits, visit } from './fill-slots';
import { learnStep } from './learn';
import {
  BACKSLASHES,
  DIGIT_BOUND,
  DIGIT_SHIFT,
  digitBytes,
  pastDecimal,
  pastDigitsOnly,
  pastNumber,
  pastString,
  pastWord,
  PLAIN_MIN,
  resetStrings,
  specialBytes,
  stringTurns,
  TWOS,
} from './scalars';
import {
  AFTER_EMPTY,
  ALTERNATIVE,
  BEFORE_DIGITS,
  BEFORE_NUMBER,
  BEFORE_STRING,
  BEFORE_WORD,
  clearIfFull,
  createPath,
  createStep,
  FIRST_STEP,
  generation,
  hasHead,
  hasText,
  KIND,
  LENGTH,
  MEMBER,
  PREDICTED,
  suitsValue,
  TARGET,
} from './steps';

// The fields of a state, as byte offsets.

/** The `generation` of the cache in which START was made. It has 64 bits. */
const GENERATION: usize = 0;
/** A step without text, which stands before every payload. */
const START: usize = 8;
/** How much more the recent payloads have cost than they would have with the bitmaps. */
const LOSS: usize = 12;
/** While the cache is paused for being too slow: how many more bytes of payloads go straight to the bitmaps. */
const PAUSE_BYTES: usize = 16;
/** How many payloads were found valid, modulo 2^32. */
const HITS: usize = 20;

// Estimated costs. The unit is the time in which the bitmaps validate one byte, which is about 0.6 ns. The
// figures were fitted to timings, so that the sum exceeds the cost of the bitmaps for data on which the cache is slower.

const STEP_COST: u32 = 7;
/** The processor mispredicts several branches, and then each alternative is compared. */
const WRONG_PREDICTION_COST: u32 = 70;
const ALTERNATIVE_COST: u32 = 2;
/** An alternative that comes later in its list than this is rarely in the processor's first cache, and costs more. */
const NEAR_ALTERNATIVES: u32 = 12;
const FAR_ALTERNATIVE_COST: u32 = 18;
/** A wrong alternative with the right first 16 bytes is compared further, as for keys with a long common prefix. */
const SIMILAR_ALTERNATIVE_COST: u32 = 8;
const UNUSUAL_SCALAR_COST: u32 = 24;
const STRING_TURN_COST: u32 = 4;
const LEARNING_COST: u32 = 128;
/** What the bitmaps cost for a payload, besides its bytes. */
const BITMAPS_START_COST: u32 = 32;
/** What it costs for each step to find the wanted values in the bitmaps, but no more than making the bitmaps does. */
const BITMAPS_SEARCH_COST: u32 = 16;

/** The loss at which a pause begins. It pays for learning 2,000 steps, and is about 0.15 ms. */
const LOSS_MAX: i32 = 256 * 1024;
/** A pause is this many times as long as the loss before it, so data without a shape loses about 1/64 of its time. */
const PAUSE_FACTOR: u64 = 64;

/** A step and its scalar take at least 2 bytes. This bounds the log of `fill-slots.ts`, and keeps costs in 31 bits. */
const PAYLOAD_BYTES_MAX: u32 = 1024 * 1024;

// Why `followSteps` has returned.
const ROOT_CLOSED: u32 = 0;
const UNKNOWN_STEP: u32 = 1;
const UNUSUAL_SCALAR: u32 = 2;
const PAST_PAYLOAD: u32 = 3;

/** Where `followSteps` has stopped: the last step that matched, and the address of the next byte to look at. */
let lastStep: usize = 0;
let stoppedAt: usize = 0;
/** For UNUSUAL_SCALAR, where the text of `lastStep` is in the payload. */
let lastText: usize = 0;
/** The cost of the current payload so far, and the number of its steps. */
let cost: u32 = 0;
let stepCount: u32 = 0;

/**
 * True if `start`…`end`, which begins with an opening bracket, is certainly valid and no deeper than `depthMax`. If
 * `wantsSlots`, `fillSlotsByShape` can then fill the slots of the paths in PATH_IMAGE.
 */
export function hasKnownShape(state: usize, start: usize, end: usize, depthMax: i32, wantsSlots: bool): bool {
  const length = <u32>(end - start);
  const pauseBytes = load<i32>(state, PAUSE_BYTES);
  if (pauseBytes > 0) {
    store<i32>(state, pauseBytes - <i32>(length + BITMAPS_START_COST), PAUSE_BYTES);
    return false;
  }
  if (length > PAYLOAD_BYTES_MAX) return false;
  if (load<u64>(state, GENERATION) != generation) startAfresh(state, wantsSlots);
  const isValid = inline.always(validate(load<usize>(state, START), start, end, depthMax));
  const searchCost = wantsSlots ? min(stepCount * BITMAPS_SEARCH_COST, length) : 0;
  const saved = isValid ? BITMAPS_START_COST + length + searchCost : 0;
  let loss = max(load<i32>(state, LOSS) + <i32>(cost + stringTurns * STRING_TURN_COST - saved), 0);
  if (loss > LOSS_MAX) {
    store<i32>(state, <i32>min(<u64>loss * PAUSE_FACTOR, <u64>i32.MAX_VALUE), PAUSE_BYTES);
    loss = 0;
    // Start afresh after the pause. The data may have changed by then, and old steps would be tried before new ones.
    store<u64>(state, 0, GENERATION);
  }
  store<i32>(state, loss, LOSS);
  store<u32>(state, load<u32>(state, HITS) + u32(isValid), HITS);
  return isValid;
}

function startAfresh(state: usize, wantsSlots: bool): void {
  clearIfFull();
  const root = createPath(0, wantsSlots ? nodeAt(0) : 0, MEMBER, 0);
  store<u32>(state, createStep(0, 0, AFTER_EMPTY, root, 0), START);
  store<u64>(state, generation, GENERATION);
}

/** Runs `followSteps`, and handles what that stops at: it learns an unknown step, or parses an unusual scalar. */
function validate(step: usize, at: usize, end: usize, depthMax: i32): bool {
  const costMax = <u32>LOSS_MAX + 2 * <u32>(end - at);
  cost = stepCount = 0;
  resetStrings();
  resetVisits();
  while (true) {
    const stop = followSteps(step, at, end);
    step = lastStep;
    at = stoppedAt;
    if (stop == ROOT_CLOSED) break;
    if (stop == PAST_PAYLOAD || cost > costMax) return false;
    if (stop == UNKNOWN_STEP) {
      cost += LEARNING_COST;
      if (clearIfFull()) return false;
      const learnt = learnStep(load<usize>(step, TARGET), at, end, depthMax);
      if (learnt == 0) return false;
      store<u32>(step, learnt, PREDICTED);
    } else {
      cost += UNUSUAL_SCALAR_COST;
      at = pastUnusualScalar(step, at, end);
      if (at == 0) return false;
      visit(step, lastText, at);
    }
  }
  while (at < end && isSpace(load<u8>(at))) at++;
  return at == end;
}

function pastUnusualScalar(step: usize, at: usize, end: usize): usize {
  const kind = load<u32>(step, KIND);
  if (kind == BEFORE_STRING) return pastString(at, end);
  if (kind == BEFORE_WORD) return 0;
  store<u32>(step, BEFORE_NUMBER, KIND);
  return pastNumber(at);
}

/**
 * Matches known steps and usual scalars in turn. It starts at `at`, after `previous` and its scalar.
 *
 * PERF: nearly all the time is spent here. Everything is inlined, because a call would spill the vector registers.
 */
function followSteps(previous: usize, at: usize, end: usize): u32 {
  const twos = v128.load(TWOS);
  const plainMin = v128.load(PLAIN_MIN);
  const backslashes = v128.load(BACKSLASHES);
  const digitShift = v128.load(DIGIT_SHIFT);
  const digitBound = v128.load(DIGIT_BOUND);
  let steps: u32 = 0;
  let stop = PAST_PAYLOAD;
  while (at < end) {
    const step = load<usize>(previous, PREDICTED);
    steps++;
    if (inline.always(hasText(step, at))) {
      const kind = load<u32>(step, KIND);
      let scalar = at + load<usize>(step, LENGTH);
      let past: usize = 0;
      if (kind == BEFORE_STRING) {
        let special: u32;
        while (true) {
          special =
            inline.always(specialBytes(scalar, twos, plainMin, backslashes)) |
            (inline.always(specialBytes(scalar + 16, twos, plainMin, backslashes)) << 16);
          if (special != 0 || scalar >= end) break;
          scalar += 32;
        }
        scalar += <usize>ctz(special);
        if (load<u8>(scalar) == 0x22) {
          inline.always(visit(step, at, scalar + 1));
          previous = step;
          at = scalar + 1;
          continue;
        }
      } else if (kind == BEFORE_DIGITS) {
        past = inline.always(pastDigitsOnly(scalar, inline.always(digitBytes(scalar, digitShift, digitBound))));
      } else if (kind == BEFORE_NUMBER) past = inline.always(pastDecimal(scalar, digitShift, digitBound));
      else if (kind == BEFORE_WORD) past = inline.always(pastWord(scalar));
      else if (kind == AFTER_EMPTY) past = scalar;
      else {
        inline.always(visit(step, at, scalar));
        at = scalar;
        stop = ROOT_CLOSED;
        break;
      }
      if (past != 0) {
        inline.always(visit(step, at, past));
        previous = step;
        at = past;
        continue;
      }
      if (inline.always(suitsValue(kind, load<u8>(scalar)))) {
        lastText = at;
        previous = step;
        at = scalar;
        stop = UNUSUAL_SCALAR;
        break;
      }
    }
    steps--;
    let spent = WRONG_PREDICTION_COST;
    let other = load<usize>(load<usize>(previous, TARGET), FIRST_STEP);
    for (let tried: u32 = 0; other != 0; other = load<usize>(other, ALTERNATIVE)) {
      spent += select(ALTERNATIVE_COST, FAR_ALTERNATIVE_COST, tried++ < NEAR_ALTERNATIVES);
      if (!inline.always(hasHead(other, at))) continue;
      if (!inline.always(hasText(other, at))) {
        spent += SIMILAR_ALTERNATIVE_COST;
        continue;
      }
      if (inline.always(suitsValue(load<u32>(other, KIND), load<u8>(at + load<usize>(other, LENGTH))))) break;
    }
    cost += spent;
    if (other == 0) {
      stop = UNKNOWN_STEP;
      break;
    }
    store<u32>(previous, other, PREDICTED);
  }
  cost += steps * STEP_COST;
  stepCount += steps;
  lastStep = previous;
  stoppedAt = at;
  return stop;
}
