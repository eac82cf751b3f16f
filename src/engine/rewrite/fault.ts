/**
 * The errors thrown when a record can't be rewritten.
 * Invariant: an error's `detail` may name a path from `keep`, `hide` or `hash`, but never quotes the record's content.
 */
import { Fault, MALFORMED, NOT_REWRITABLE, type Reason, TOO_DEEP } from '../../core/record/verdict.js';

/** The part of a `FieldRule` that error messages need. */
interface Listed {
  readonly path: string;
}

/** Ends the rewriting of one record. */
export class RewriteFault extends Fault {
  readonly detail: string | undefined;

  constructor(reason: Reason, detail: string | undefined) {
    super(reason);
    this.detail = detail;
  }
}

/** `found` is the kind of the value, such as "a number". */
export function cannotEnter({ path }: Listed, found: string): never {
  const who = path === '' ? '`keep` needs fields to hide, but finds' : `the path \`${path}\` goes on below`;
  throw new RewriteFault(NOT_REWRITABLE, `${who} ${found}`);
}

export function cannotHash({ path }: Listed, found: string): never {
  throw new RewriteFault(NOT_REWRITABLE, `\`${path}\` is ${found}, which can't be hashed`);
}

/** `what` is a sentence without its full stop, such as "bytes follow the Avro datum". */
export function malformed(what: string): never {
  throw new RewriteFault(MALFORMED, what);
}

export function tooDeep(): never {
  throw new RewriteFault(TOO_DEEP, 'its values are nested too deeply');
}
