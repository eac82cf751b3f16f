/**
 * Notices text that a caller has put where base64 belongs, as in `"key": "70410003"`. Most text is refused there, but
 * an id of 8 digits or 32 hex digits is valid base64, and would silently become other bytes.
 *
 * A member is suspect (`doubted`) if no record's value has base64 padding or a `+`, and some value doesn't decode to
 * UTF-8. So real base64 of text isn't reported, and that of binary values hardly ever.
 */
import { isUtf8 } from 'node:buffer';
import type { Members } from './given-record.js';

/** A member that may be text, with the start of a value as it was given. */
export type SuspectMember =
  | { readonly part: 'key' | 'payload'; readonly example: string }
  | { readonly part: 'header'; readonly name: string; readonly example: string };

/** Header names come from the caller, so this bounds what a list remembers of them. */
const HEADERS_WATCHED_MAX = 32;
const EXAMPLE_LENGTH_MAX = 40;

/** What the values so far say of a member. */
interface Evidence {
  isBase64: boolean;
  example?: string;
}

export class UnencodedText {
  readonly #key: Evidence = { isBase64: false };
  readonly #payload: Evidence = { isBase64: false };
  readonly #headers = new Map<string, Evidence>();

  /** Inspects a record as the request gave it. Call it after the record's members were validated. */
  note({ key, payload, headers }: Members): void {
    updateEvidence(this.#key, key);
    updateEvidence(this.#payload, payload);
    for (const { key: name, value } of (headers ?? []) as { key: string; value: Members | null }[]) {
      if (value?.['kind'] !== 'raw') continue;
      if (!this.#headers.has(name) && this.#headers.size < HEADERS_WATCHED_MAX)
        this.#headers.set(name, { isBase64: false });
      const evidence = this.#headers.get(name);
      if (evidence !== undefined) updateEvidence(evidence, value['value']);
    }
  }

  get doubted(): SuspectMember[] {
    const examplesIn = ({ isBase64, example }: Evidence): string[] => (isBase64 || !example ? [] : [example]);
    return [
      ...examplesIn(this.#key).map((example) => ({ part: 'key' as const, example })),
      ...examplesIn(this.#payload).map((example) => ({ part: 'payload' as const, example })),
      ...[...this.#headers].flatMap(([name, evidence]) =>
        examplesIn(evidence).map((example) => ({ part: 'header' as const, name, example })),
      ),
    ];
  }
}

function updateEvidence(evidence: Evidence, given: unknown): void {
  if (evidence.isBase64 || typeof given !== 'string') return;
  if (given.endsWith('=') || given.includes('+')) evidence.isBase64 = true;
  // Some numbers decode to UTF-8 by chance, such as 0400.
  else if (evidence.example === undefined && (/^\d+$/.test(given) || !isUtf8(Buffer.from(given, 'base64'))))
    evidence.example = given.slice(0, EXAMPLE_LENGTH_MAX);
}
