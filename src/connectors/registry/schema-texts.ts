/** Collects the texts of a schema and of all that it refers to, whichever API of a registry gives them. */
import type { SchemaReference } from '../../engine/codec/schema-source.js';
import { refuse } from '../../core/error-codes.js';
import { SCHEMA_BYTES_MAX } from '../../core/limits/limits.js';
import { REGISTRY_REFERENCES_MAX } from '../../core/limits/registry-limits.js';

/** One text, and how to get those that it refers to. */
export interface LinkedText {
  readonly text: string;
  readonly links: readonly {
    readonly name: string;
    readonly version: string;
    /** For messages, such as `version 1 of "money"`. */
    readonly place: string;
    /** Returns undefined if the registry doesn't have it. */
    fetch(): Promise<LinkedText | undefined>;
  }[];
}

export interface SchemaTexts {
  readonly text: string;
  /** Each comes after its own references. */
  readonly references: readonly SchemaReference[];
  readonly bytes: number;
}

/** `which` names the schema in messages. Throws a `Refusal`. */
export async function collectTexts(root: LinkedText, which: string): Promise<SchemaTexts> {
  const references: SchemaReference[] = [];
  const names = new Set<string>();
  let bytes = 0;

  async function follow({ text, links }: LinkedText, ownName: string): Promise<void> {
    bytes += Buffer.byteLength(ownName + text);
    if (bytes > SCHEMA_BYTES_MAX)
      refuse('too_large', `${which} has more than ${SCHEMA_BYTES_MAX} bytes with its references.`);
    for (const link of links) {
      const { name, place } = link;
      if (names.has(name)) continue;
      if (names.add(name).size > REGISTRY_REFERENCES_MAX)
        refuse('too_large', `${which} has more than ${REGISTRY_REFERENCES_MAX} references.`);
      const next = (await link.fetch()) ?? refuse('invalid_request', `${which} refers to ${place}, which is gone.`);
      await follow(next, name);
      references.push({ name, text: next.text });
    }
  }

  await follow(root, '');
  return { text: root.text, references, bytes };
}

/** True if `name` can be a URL path segment: it isn't empty, `.` or `..`, and has no lone surrogate. */
export function isUrlSegment(name: unknown): name is string {
  return typeof name === 'string' && !/^\.{0,2}$|\p{Surrogate}/u.test(name);
}

export function quoted(name: string): string {
  return JSON.stringify(name.slice(0, 64));
}
