/**
 * Keeps a running thread from making code out of strings. V8's flag for that reaches only threads that start later, and
 * makes each of them compile Node's own modules again, which takes 85 ms.
 */

/** One function of each kind. Their constructors and `eval` are all that the language has to compile a string. */
const KINDS = [function () {}, async function () {}, function* () {}, async function* () {}];

/** From now on they throw an `EvalError` on this thread, as they do under the flag. */
export function forbidCodeFromStrings(): void {
  for (const kind of KINDS) disarm(Object.getPrototypeOf(kind), 'constructor');
  disarm(globalThis, 'eval');
  Object.defineProperty(globalThis, 'Function', { value: Function.prototype.constructor });
}

function disarm(holder: object, key: string): void {
  const { name, prototype } = Reflect.get(holder, key);
  const standIn = function (): never {
    throw new EvalError('Code generation from strings disallowed for this context');
  };
  // With these, `instanceof Function` and `constructor.name` work as before.
  Object.defineProperties(standIn, { name: { value: name }, prototype: { value: prototype } });
  Object.defineProperty(holder, key, { value: standIn });
}
