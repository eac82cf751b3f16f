/** Under the codec `auto`, `json(x)` reads a byte order mark and unpaired surrogates, as the payload's walker does. */
import { LENIENT_JSON } from '../../functions/encodings.js';
import { forEachLeaf, type Predicate } from '../../ir.js';
import { forEachTerm } from '../../term.js';

/** Changes a tree that was just lowered. Its leaves get another `text`, so that no strict filter shares their tests. */
export function makeJsonCallsLenient(root: Predicate): void {
  forEachLeaf(root, (leaf) => {
    if (leaf.node !== 'expression') return;
    const text = `with lenient JSON ${leaf.text}`;
    forEachTerm(leaf.term, (term) => {
      if (term.term !== 'call' || term.callee.name !== 'json') return;
      Object.assign(term, LENIENT_JSON);
      Object.assign(leaf, { text });
    });
  });
}
