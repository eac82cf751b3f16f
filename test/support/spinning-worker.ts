/** The real worker, but it works on a match with the text `endless` until the pool kills it. */
import { SELECTED, verdictOf } from '../../src/core/record/verdict.js';
import { Output } from '../../src/engine/scan/output.js';

export { default } from '../../workers/scan-worker.js';

// oxlint-disable-next-line typescript/unbound-method
const { take } = Output.prototype;

Output.prototype.take = function (outcome, bytes, frame) {
  const payload = Buffer.from(bytes.subarray(frame.payloadStart, frame.payloadEnd));
  if (verdictOf(outcome) === SELECTED && payload.includes('endless')) for (;;);
  return take.call(this, outcome, bytes, frame);
};
