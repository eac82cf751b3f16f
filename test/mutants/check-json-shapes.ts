/** What a mutant of the JSON shape cache has to survive. Prints `agree`, or fails at the first difference. */
import { runShapeDifferential, ShapeReader } from '../support/codec/shape-differential.js';
import { newKernel } from '../support/kernel.js';

/** Other programs fill the cache, and their steps take the addresses of the first program's. */
function fillCache(): void {
  const kernel = newKernel();
  const first = new ShapeReader(kernel, [['a']]);
  for (let program = 0; program < 150; program++) {
    const members = Array.from({ length: 400 }, (_, key) => `"key-${program}-${key}":1`);
    new ShapeReader(kernel, []).check(Buffer.from(`{${members.join()}}`));
    first.check(Buffer.from('{"a":1}'));
  }
  if (first.walkerHits < 140) throw new Error(`The fast path has answered only ${first.walkerHits} of 150 records.`);
}

fillCache();
runShapeDifferential(1, 100_000);
console.log('agree');
