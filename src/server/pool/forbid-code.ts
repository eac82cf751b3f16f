/**
 * Disables `eval` and `new Function` on a running thread. V8's `--disallow-code-generation-from-strings` affects only
 * threads that start later, and makes each of them compile Node's own modules again, which takes 85 ms.
 */

/** One function of each kind. Their constructors and `eval` are JavaScript's only ways to compile a string. */
const KINDS = [function () {}, async function () {}, function* () {}, async function* () {}];

const COMPILERS = [
  ...KINDS.map((kind) => compilerAt(Object.getPrototypeOf(kind), 'constructor')),
  compilerAt(globalThis, 'Function'),
  compilerAt(globalThis, 'eval'),
];

/** Makes `eval` and the function constructors throw an `EvalError` on this thread. The returned function undoes it. */
export function forbidCodeFromStrings(): () => void {
  const standIns = new Map(COMPILERS.map(({ real }) => [real, standInFor(real)]));
  for (const { holder, key, real } of COMPILERS) Object.defineProperty(holder, key, { value: standIns.get(real) });
  return () => {
    for (const { holder, key, real } of COMPILERS) Object.defineProperty(holder, key, { value: real });
  };
}

function compilerAt(holder: object, key: string): { holder: object; key: string; real: FunctionConstructor } {
  return { holder, key, real: Reflect.get(holder, key) };
}

function standInFor({ name, prototype }: FunctionConstructor): () => never {
  const standIn = function (): never {
    throw new EvalError('Code generation from strings disallowed for this context');
  };
  // With these, `instanceof Function` and `constructor.name` work as before.
  return Object.defineProperties(standIn, { name: { value: name }, prototype: { value: prototype } });
}
