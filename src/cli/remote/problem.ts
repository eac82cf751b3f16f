/** Turns what the client throws into a problem, so that one input can fail while the others are read. */
import { WinnowError } from '../../client/errors.js';
import { asRefusal, type Problem } from '../../core/error-codes.js';

/** Anything but a refusal or an error of the client is a bug, and is thrown again. */
export function remoteProblem(thrown: unknown): Problem {
  return thrown instanceof WinnowError ? { code: thrown.code, detail: thrown.message } : asRefusal(thrown).problem;
}
