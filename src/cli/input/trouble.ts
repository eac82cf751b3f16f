/** Says why an input can't be read. */
import { getSystemErrorMap } from 'node:util';
import { Refusal } from '../../core/error-codes.js';

/** Describes a refusal or an error of the operating system. Anything else is a bug, and is thrown again. */
export function troubleText(thrown: unknown): string {
  if (thrown instanceof Refusal) return thrown.problem.detail;
  const { errno = 0, syscall, message } = thrown as NodeJS.ErrnoException;
  if (syscall === undefined) throw thrown;
  return getSystemErrorMap().get(errno)?.[1] ?? message;
}
