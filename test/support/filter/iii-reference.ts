/**
 * The language `iii` once more, as its contract says it and nothing else (docs/contract/iii-filter.md §2–4): over what `JSON.parse`
 * makes of a filter and a document, without bounds, trees or speed. It shares no line with the compiler or the
 * evaluators.
 *
 * Filters are expected to be valid.
 */

type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };
type Members = { readonly [key: string]: Json };

/** Whether the filter matches the document, whose members are the roots. */
export function referenceMatches(filterText: string, document: unknown): boolean {
  return holds(JSON.parse(filterText) as Members, document as Json);
}

function holds(filter: Json, scope: Json): boolean {
  return Object.entries(filter as Members).every(([key, operand]) => {
    if (key === '$and') return (operand as Json[]).every((member) => holds(member, scope));
    if (key === '$or') return (operand as Json[]).some((member) => holds(member, scope));
    if (key === '$not') return !holds(operand, scope);
    return meets(valueAt(key, scope), operand as Members);
  });
}

function valueAt(path: string, scope: Json): Json | undefined {
  const segments = (path.match(/(?:[^.\\]|\\.)+/g) ?? []).map((segment) => segment.replaceAll(/\\(.)/g, '$1'));
  return segments.reduce<Json | undefined>((value, segment) => {
    if (Array.isArray(value)) return /^(0|[1-9][0-9]*)$/.test(segment) ? (value as Json[])[Number(segment)] : undefined;
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, segment)) return undefined;
    return (value as Members)[segment];
  }, scope);
}

function meets(value: Json | undefined, operators: Members): boolean {
  return Object.entries(operators).every(([name, operand]) => {
    switch (name) {
      case '$eq':
        return value !== undefined && isEqual(value, operand);
      case '$ne':
        return value === undefined || !isEqual(value, operand);
      case '$in':
        return value !== undefined && (operand as Json[]).some((item) => isEqual(value, item));
      case '$nin':
        return value === undefined || !(operand as Json[]).some((item) => isEqual(value, item));
      case '$exists':
        return (value !== undefined) === operand;
      case '$prefix':
        return typeof value === 'string' && value.startsWith(operand as string);
      case '$any':
        return Array.isArray(value) && value.some((element: Json) => isMet(element, operand as Members));
      default: {
        if (typeof value !== typeof operand || value === undefined) return false;
        const order =
          typeof value === 'string' ? orderTexts(value, operand as string) : Number(value) - Number(operand);
        return { $gt: order > 0, $gte: order >= 0, $lt: order < 0, $lte: order <= 0 }[name]!;
      }
    }
  });
}

/** The operand of `$any`: operators on the element, or a filter in which `@` is the element. */
function isMet(element: Json, condition: Members): boolean {
  const [first = ''] = Object.keys(condition);
  const isFilter = ['', '$and', '$or', '$not'].includes(first) || first.startsWith('@');
  return isFilter ? holds(condition, { '@': element }) : meets(element, condition);
}

function isEqual(a: Json, b: Json): boolean {
  if (Array.isArray(a) && Array.isArray(b)) {
    return a.length === b.length && a.every((item: Json, index) => isEqual(item, (b as Json[])[index]!));
  }
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return a === b;
  if (Array.isArray(a) || Array.isArray(b)) return false;
  const [one, other] = [a as Members, b as Members];
  const keys = Object.keys(one);
  return (
    keys.length === Object.keys(other).length &&
    keys.every((key) => Object.hasOwn(other, key) && isEqual(one[key]!, other[key]!))
  );
}

function orderTexts(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}
