/**
 * Reads the JSON objects of a filter, and checks for unknown, missing and wrongly typed members.
 *
 * Unknown members are handled here: they are ignored with a warning, or refused under `strict`. A repeated member, or a
 * name that can't be encoded as UTF-8, is always refused (docs/contract/laser-filter.md §1).
 */
import type { ErrorCode } from '../../../core/error-codes.js';
import type { JsonDocument } from '../../../core/json/exact-json.js';
import type { JsonNode, JsonString } from '../../../core/json/json-node.js';
import { pointerToken } from '../../../core/json/json-pointer.js';
import { FILTER_WARNINGS_MAX } from '../../../core/limits/limits.js';
import type { ProblemExtras } from '../../../core/text-place.js';
import type { FilterWarning } from './compiled-filter.js';

/** A part of a filter: its JSON value, and its pointer relative to the filter document. */
export interface JsonLocation {
  readonly json: JsonNode;
  readonly pointer: string;
}

/** A member of an object: its name, and its value with the pointer to it. */
export interface ObjectEntry {
  readonly key: JsonString;
  readonly spot: JsonLocation;
}

/** Characters of a user's text shown in a refusal. */
const SHOWN_MAX = 60;

/** Keeps the text, strictness and warnings of one compilation, and throws refusals that point into the text. */
export class FilterReader {
  readonly document: JsonDocument;
  readonly warnings: FilterWarning[] = [];
  private readonly strict: boolean;
  private unreported = 0;

  constructor(document: JsonDocument, strict: boolean) {
    this.document = document;
    this.strict = strict;
  }

  /** Refuses the filter because of the value at `spot`: pointer, byte position and caret are filled in. */
  refuse(spot: JsonLocation, detail: string, more: ProblemExtras = {}, code: ErrorCode = 'invalid_request'): never {
    this.document.refuseAt(spot.json.start, code, detail, { field: spot.pointer, ...more });
  }

  /** Refuses the filter because of one character of a string: `index` counts UTF-16 units of its value. */
  refuseInside(spot: JsonLocation, index: number, detail: string, more: ProblemExtras = {}): never {
    const at = spot.json.kind === 'string' ? this.document.indexInString(spot.json, index) : spot.json.start;
    this.document.refuseAt(at, 'invalid_request', detail, { field: spot.pointer, ...more });
  }

  /** Reads an object and reports members that are not in `known`. `what` names the object in messages. */
  members(spot: JsonLocation, what: string, known: readonly string[]): Members {
    const found = new Map<string, JsonLocation>();
    for (const { key, spot: member } of this.entries(spot, what)) {
      found.set(key.value, member);
      if (!known.includes(key.value)) this.reportUnknown(key, member.pointer, what, known);
    }
    return new Members(this, spot, what, found);
  }

  /** Yields the members of an object in written order, checking each as it goes. Any name is allowed. */
  *entries(spot: JsonLocation, what: string): Generator<ObjectEntry, void> {
    const { json } = spot;
    if (json.kind !== 'object') this.refuse(spot, `Expected ${what} to be an object, not ${nameOfKind(json)}.`);
    if (json.members.length === 0) return;
    const seen = new Set<string>();
    for (const { key, value } of json.members) {
      const member = { json: value, pointer: `${spot.pointer}/${pointerToken(key.value)}` };
      if (key.isUnpaired)
        this.refuse(
          { json: key, pointer: spot.pointer },
          'A member name has an unpaired surrogate. Complete the pair or remove it.',
        );
      if (seen.has(key.value)) {
        this.refuse(
          { json: key, pointer: member.pointer },
          `The member \`${shown(key.value)}\` is given twice. Keep only one.`,
        );
      }
      seen.add(key.value);
      yield { key, spot: member };
    }
  }

  /** Returns the warnings. If there were too many to list, the last one says how many were left out. */
  finishedWarnings(): readonly FilterWarning[] {
    if (this.unreported === 0) return this.warnings;
    const hint = `${this.unreported} more unknown members were ignored.`;
    return [...this.warnings, { pointer: '', reason: 'more_unknown_members', hint }];
  }

  private reportUnknown(key: JsonString, pointer: string, what: string, known: readonly string[]): void {
    const hint = `Known members of ${what}: ${known.join(', ')}.`;
    this.ignore({ json: key, pointer }, `Unknown member \`${shown(key.value)}\`. ${hint}`, hint);
  }

  /** Warns of a member that has no effect, or refuses it under `strict`. */
  ignore(spot: JsonLocation, refusal: string, hint: string): void {
    const { pointer } = spot;
    if (this.strict) this.refuse(spot, refusal);
    if (this.warnings.length < FILTER_WARNINGS_MAX) this.warnings.push({ pointer, reason: 'unknown_member', hint });
    else this.unreported += 1;
  }
}

/** The members of one object, with typed access by name. */
export class Members {
  private readonly reader: FilterReader;
  private readonly spot: JsonLocation;
  private readonly what: string;
  private readonly found: ReadonlyMap<string, JsonLocation>;

  constructor(reader: FilterReader, spot: JsonLocation, what: string, found: ReadonlyMap<string, JsonLocation>) {
    this.reader = reader;
    this.spot = spot;
    this.what = what;
    this.found = found;
  }

  optional(name: string): JsonLocation | undefined {
    return this.found.get(name);
  }

  required(name: string, advice: string = ''): JsonLocation {
    const member = this.found.get(name);
    if (member !== undefined) return member;
    const spot = { json: this.spot.json, pointer: `${this.spot.pointer}/${name}` };
    return this.reader.refuse(spot, `The required member \`${name}\` of ${this.what} is missing.${advice}`);
  }

  /** Returns a required member that must be text that UTF-8 can encode. */
  text(name: string): { readonly value: string; readonly spot: JsonLocation } {
    const spot = this.required(name);
    return { value: textAt(this.reader, spot, `\`${name}\``), spot };
  }

  /** Returns a required member that must be one of `words`. */
  word<Word extends string>(name: string, words: readonly Word[]): Word {
    return wordAt(this.reader, this.required(name), `\`${name}\``, words);
  }

  /** Like {@link word}, but returns a default if the member is omitted. Null does not count as omitted. */
  wordOr<Word extends string>(name: string, words: readonly Word[], byDefault: Word): Word {
    const spot = this.optional(name);
    return spot === undefined ? byDefault : wordAt(this.reader, spot, `\`${name}\``, words);
  }
}

/** Returns the string at `spot`. Refuses other types and unpaired surrogates; `what` names the value in the message. */
export function textAt(reader: FilterReader, spot: JsonLocation, what: string): string {
  const { json } = spot;
  if (json.kind !== 'string') return reader.refuse(spot, `Expected ${what} to be text, not ${nameOfKind(json)}.`);
  if (json.isUnpaired) {
    reader.refuse(
      spot,
      `There is an unpaired surrogate in ${what}, which UTF-8 cannot encode. Complete the pair or remove it.`,
    );
  }
  return json.value;
}

function wordAt<Word extends string>(
  reader: FilterReader,
  spot: JsonLocation,
  what: string,
  words: readonly Word[],
): Word {
  const text = textAt(reader, spot, what);
  const word = words.find((candidate) => candidate === text);
  if (word !== undefined) return word;
  return reader.refuse(spot, `${what} is \`${shown(text)}\`; it must be one of ${words.join(', ')}.`, {
    given: shown(text),
  });
}

/** Truncates user text so that a message can quote it. */
export function shown(text: string): string {
  const points = Array.from(text.slice(0, 2 * SHOWN_MAX + 2));
  return points.length > SHOWN_MAX ? `${points.slice(0, SHOWN_MAX).join('')}…` : text;
}

/** Names the type of a JSON value for a message, such as "a list". */
export function nameOfKind(json: JsonNode): string {
  switch (json.kind) {
    case 'object':
      return 'an object';
    case 'array':
      return 'a list';
    case 'string':
      return 'text';
    case 'number':
      return 'a number';
    case 'boolean':
      return 'a boolean';
    case 'null':
      return 'null';
  }
}
