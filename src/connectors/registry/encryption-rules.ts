/** Reads from a registry's reply what a schema's rules encrypt. The reply is unchecked JSON. */
import type { EncryptionRules } from '../../engine/codec/schema-source.js';
import type { ReplyBody } from './request.js';

interface Rule {
  readonly type?: unknown;
  readonly disabled?: unknown;
  readonly tags?: unknown;
}

/** A pattern that every field's name matches. */
const EVERY_FIELD = '**';

/** A rule set has lists of rules. `ENCRYPT` hides the fields with its tags, or all if it has none. */
export function encryptionRulesIn({ ruleSet, metadata }: ReplyBody): EncryptionRules | undefined {
  const all: (Rule | null)[] = Object.values(ruleSet ?? {}).flat();
  const ofType = (type: string): Rule[] =>
    all.filter((rule): rule is Rule => rule?.type === type && rule.disabled !== true);
  const isWhole = ofType('ENCRYPT_PAYLOAD').length > 0;
  const lists = ofType('ENCRYPT').map((rule) => textsIn(rule.tags));
  if (!isWhole && lists.length === 0) return undefined;
  const tags = lists.flat();
  const named = Object.entries((metadata as { tags?: object } | null | undefined)?.tags ?? {});
  const names = named.filter(([, own]) => textsIn(own).some((tag) => tags.includes(tag))).map(([name]) => name);
  return { isWhole, tags, names: lists.some(({ length }) => length === 0) ? [EVERY_FIELD] : names };
}

function textsIn(list: unknown): string[] {
  return Array.isArray(list) ? list.map(String) : [];
}
