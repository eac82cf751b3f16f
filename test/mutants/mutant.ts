/**
 * Plants a mistake (a mutant) in source text.
 *
 * The place is found by comparing tokens, so comments, line breaks and trailing commas don't matter. Neither does
 * renaming: `depth > max` also finds `level > max`, provided that the function no longer has anything named `depth`.
 */
import ts from 'typescript';

export interface Mutant {
  /** The rule that the mistake breaks. */
  readonly rule: string;
  /** The path from the repository's root. */
  readonly file: string;
  /** Code that occurs once in the file. */
  readonly from: string;
  /** The code to put in its place. It should use no local name that `from` lacks, or it can't follow a renaming. */
  readonly to: string;
}

interface Token {
  readonly text: string;
  readonly start: number;
  readonly node: ts.Node;
}

/** A word, a quoted string, or one other character. Operators are split: only a parser knows if `>>` is one or two. */
const TOKEN = /[\w$]+|'[^']*'|\S/g;
/** Constants are left out, because `MATCH` in place of `UNKNOWN` is different code. */
const RENAMABLE = /^(?!(?:this|true|false|null)$)[a-z]\w*$/;

/** Returns `source` with the mistake in it. Throws unless exactly one place fits best. */
export function plant(source: string, { rule, file, from, to }: Mutant): string {
  const tokens = tokensOf(ts.createSourceFile(file, source, ts.ScriptTarget.Latest, true));
  const wanted = from.match(TOKEN) ?? [];
  const places = tokens.flatMap((_, index) => {
    const found = tokens.slice(index, index + wanted.length);
    const renamed = renamingBetween(wanted, found);
    return renamed === undefined ? [] : [{ first: found[0]!, last: found.at(-1)!, renamed }];
  });
  const fewest = Math.min(...places.map(({ renamed }) => renamed.size));
  const best = places.filter(({ renamed }) => renamed.size === fewest);
  if (best.length !== 1) {
    throw new Error(
      `Expected \`${from}\` once in ${file}, but found it ${best.length} times. ` +
        `If that code has changed, update the entry "${rule}" in test/mutants/.`,
    );
  }
  const { first, last, renamed } = best[0]!;
  const mistake = to.replaceAll(TOKEN, (text, at: number) => (to[at - 1] === '.' ? text : (renamed.get(text) ?? text)));
  return source.slice(0, first.start) + mistake + source.slice(last.start + last.text.length);
}

function tokensOf(root: ts.Node): Token[] {
  const tokens = leavesOf(root).flatMap((node) =>
    [...node.getText().matchAll(TOKEN)].map((match) => ({
      text: match[0],
      start: node.getStart() + match.index,
      node,
    })),
  );
  return tokens.filter(({ text }, index) => text !== ',' || !/^[)\]}]$/.test(tokens[index + 1]?.text ?? ''));
}

function leavesOf(node: ts.Node): ts.Node[] {
  if (ts.isJSDoc(node)) return [];
  return ts.isToken(node) ? [node] : node.getChildren().flatMap(leavesOf);
}

/** Returns the renaming (old name to new) that turns `wanted` into `found`, or `undefined` if there is none. */
function renamingBetween(wanted: readonly string[], found: readonly Token[]): Map<string, string> | undefined {
  if (found.length < wanted.length) return undefined;
  const renamed = new Map<string, string>();
  for (const [index, { text, node }] of found.entries()) {
    const old = wanted[index]!;
    if (text === old) continue;
    if (!isVariable(node) || !RENAMABLE.test(old) || (renamed.get(old) ?? text) !== text) return undefined;
    renamed.set(old, text);
  }
  const { node } = found[0]!;
  const scope = ts.findAncestor(node, ts.isFunctionLike) ?? node.getSourceFile();
  const hasOldName = leavesOf(scope).some((leaf) => isVariable(leaf) && renamed.has(leaf.getText()));
  return hasOldName ? undefined : renamed;
}

/** True for `record` in `record.fault`, and false for `fault`. */
function isVariable(node: ts.Node): boolean {
  if (!ts.isIdentifier(node) || !RENAMABLE.test(node.text)) return false;
  return !(ts.isPropertyAccessExpression(node.parent) && node.parent.name === node);
}
