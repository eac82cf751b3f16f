/** Reads the schemas of JSON records, which are JSON too. Their numbers must stay exact, so `JSON.parse` won't do. */
import { Refusal } from '../../../core/error-codes.js';
import { type JsonDocument, readJson } from '../../../core/json/exact-json.js';
import type { JsonNode } from '../../../core/json/json-node.js';
import { NOT_REWRITABLE } from '../../../core/record/verdict.js';
import { unlessThrown } from '../../../core/unless-thrown.js';
import { RewriteFault } from '../fault.js';

export function readSchema(text: string): JsonDocument {
  const document = unlessThrown(() => readJson(text), Refusal);
  if (document === undefined) throw new RewriteFault(NOT_REWRITABLE, 'its schema is too large, or is not strict JSON');
  return document;
}

/** Returns an object's member. If the name is repeated, the last value wins. */
export function memberOf(node: JsonNode | undefined, name: string): JsonNode | undefined {
  return node?.kind === 'object' ? node.members.findLast(({ key }) => key.value === name)?.value : undefined;
}

export function textIn(node: JsonNode | undefined, name: string): string | undefined {
  const member = memberOf(node, name);
  return member?.kind === 'string' ? member.value : undefined;
}

/** A member that is no list counts as a list of one. */
export function listIn(node: JsonNode, name: string): readonly JsonNode[] {
  const member = memberOf(node, name);
  if (member === undefined) return [];
  return member.kind === 'array' ? member.items : [member];
}

export function textsIn(node: JsonNode, name: string): string[] {
  return listIn(node, name).flatMap((item) => (item.kind === 'string' ? item.value : []));
}
