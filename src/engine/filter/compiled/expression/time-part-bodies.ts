/** The fast bodies of `getHours` and the other accessors of times (`../../functions/time-parts.ts`). */
import { takeSurcharge } from '../../functions/surcharge.js';
import { PARTS } from '../../functions/time-parts.js';
import { cachedOffsetSeconds, findZone, type Zone } from '../../functions/time-zones.js';
import { referenceBody } from './obvious-body.js';
import { IS_MISMATCH, IS_TOO_LARGE, isText, Operand, TEXT, TIME } from './operand.js';
import type { BodyMaker } from './term-run.js';
import { isBeyondRange } from './time-text.js';
import { byName } from './typed-operands.js';

const UTC = new Operand().setConstant('UTC');

export const TIME_PART_BODIES: Readonly<Record<string, BodyMaker>> = Object.fromEntries(
  PARTS.map(({ name, ofTime }) => [name, timePartBody(ofTime)]),
);

function timePartBody(ofTime: (localMs: number) => number): BodyMaker {
  return (run, out, call) => {
    const ofOtherValues = referenceBody(run, out, call);
    // The last zone that was found, and its name. Usually the name is a literal.
    const lastName = new Operand().setConstant('UTC');
    let lastZone: Zone = 0;
    return (first, second?: Operand) => {
      const time = first.typing?.meant ?? first;
      const name = second === undefined ? UTC : byName(second);
      // The empty name is UTC only from `cel_version` 2 on.
      if (time.kind !== TIME || isBeyondRange(time) || name.kind !== TEXT || name.start === name.end)
        return second === undefined ? ofOtherValues(first) : ofOtherValues(first, second);
      takeSurcharge();
      if (!isText(lastName, name.bytes, name.start, name.end)) {
        const text = name.toConstant() as string;
        const zone = findZone(text);
        if (zone === undefined) return run.spend(0, takeSurcharge()) ? IS_MISMATCH : IS_TOO_LARGE;
        lastName.setConstant(text);
        lastZone = zone;
      }
      const seconds = time.number + cachedOffsetSeconds(lastZone, time.number);
      run.spend(0, takeSurcharge());
      return out.setSmallInteger(ofTime(seconds * 1000 + Math.floor(time.rest / 1e6)));
    };
  };
}
