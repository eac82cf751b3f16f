/** Joins tests with `all`, `any` and `not`. They run from left to right, and stop at the first that decides or faults. */
import { MATCH, NO_MATCH, UNKNOWN } from '../../../core/record/truth.js';
import { headerFirst, type Leaf, type Predicate } from '../ir.js';
import type { Test, TestResult } from './leaf-tests.js';

function allTest(tests: readonly Test[]): Test {
  if (tests.length === 2) return allOfTwo(tests[0]!, tests[1]!);
  return () => {
    let truth: TestResult = MATCH;
    for (let index = 0; index < tests.length; index++) {
      const child = tests[index]!();
      if (child === MATCH) continue;
      if (child !== UNKNOWN) return child;
      truth = UNKNOWN;
    }
    return truth;
  };
}

function allOfTwo(first: Test, second: Test): Test {
  return () => {
    const truth = first();
    if (truth !== MATCH && truth !== UNKNOWN) return truth;
    const other = second();
    return other === MATCH ? truth : other;
  };
}

function anyTest(tests: readonly Test[]): Test {
  return () => {
    let truth: TestResult = NO_MATCH;
    for (let index = 0; index < tests.length; index++) {
      const child = tests[index]!();
      if (child === NO_MATCH) continue;
      if (child !== UNKNOWN) return child;
      truth = UNKNOWN;
    }
    return truth;
  };
}

function notTest(test: Test): Test {
  return () => {
    const child = test();
    return child === MATCH ? NO_MATCH : child === NO_MATCH ? MATCH : child;
  };
}

/** Builds the test of a whole predicate. `leafTest` builds the test of each leaf. */
export function compileNode(node: Predicate, leafTest: (leaf: Leaf) => Test): Test {
  const compile = (child: Predicate) => compileNode(child, leafTest);
  switch (node.node) {
    case 'all':
      return allTest(headerFirst(node.children).map(compile));
    case 'any':
      return anyTest(headerFirst(node.children).map(compile));
    case 'not':
      return notTest(compile(node.child));
    default:
      return leafTest(node);
  }
}
