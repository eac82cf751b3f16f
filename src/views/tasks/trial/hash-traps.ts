/**
 * Finds two kinds of pitfalls ("traps") in a view's `hash` and `hide` lists
 * (docs/contract/filter-check.md "Hidden fields"): hashes that no join would match, such as that of a UUID stored as
 * bytes and not as a string, and encrypted fields that a consumer could no longer decrypt. The filter check and
 * `winnow grep` both use this file.
 *
 * Invariant: the results contain only listed paths and names from a schema, never a part of a record.
 */
import type { CodeOf } from '../../../api/warning-codes.js';
import type { AvroType } from '../../../engine/codec/avro/schema.js';
import type { ListedRead } from '../../../engine/codec/encrypted-fields.js';
import type { EncryptedFields } from '../../../engine/codec/schema-source.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { UUID_BYTES } from '../../../core/record/uuid.js';
import type { RecordPart } from '../../../engine/rewrite/field-rule.js';
import type { Finding } from '../../../api/filter-request.js';
import { findingAt } from '../../../api/findings.js';
import { type BinaryForm, type Content, type EncryptedParts, type Field, FIELDS_MAX } from './field-tree.js';

type Trap = BinaryForm | 'quotedHeader' | 'hashedCipher' | 'emptiedCipher';

/** The paths at which each trap was seen. Plain data, because it is copied between threads. */
export type HashTraps = Map<Trap, Set<string>>;

/** The most paths that one message names. */
const NAMED_MAX = 8;

/** Limits one schema's cache in `answersOf`, in characters of its keys: 100 for each field that is examined. */
const ANSWERS_LENGTH_MAX = 100 * FIELDS_MAX;

/** Empty bytes aren't hashed, so they have no form. */
export function formOfBytes(length: number): BinaryForm | undefined {
  if (length === 0) return undefined;
  return length === UUID_BYTES ? 'uuidSized' : 'otherBytes';
}

export function formOfAvro(type: AvroType): BinaryForm | undefined {
  if (type.kind !== 'bytes' && type.kind !== 'fixed') return undefined;
  if (type.meaning?.kind === 'uuid') return 'fixedUuid';
  if (type.kind === 'fixed') return formOfBytes(type.size);
  return type.conversion?.logicalType === 'uuid' ? 'uuidSized' : undefined;
}

/** Takes the fields of a stored record, or of a schema. */
export function noteHashed(traps: HashTraps, fields: readonly Field[], encrypted: EncryptedParts): void {
  for (const field of fields) {
    if (field.rule.action !== 'hash' || field.within !== undefined) continue;
    if (encryptedName(encrypted, field, Infinity) !== '') note(traps, 'hashedCipher', field.rule.path);
    else for (const content of field.contents) note(traps, trapIn(content, field.part), field.rule.path);
  }
}

/** Takes the fields of a rewritten record, or of a schema. */
export function noteEmptied(traps: HashTraps, fields: readonly Field[], encrypted: EncryptedParts): void {
  for (const field of fields) {
    const { rule, isFilled, within = field } = field;
    if (rule.action !== 'hide' || !isFilled || !within.isFilled) continue;
    if ((traps.get('emptiedCipher')?.size ?? 0) > NAMED_MAX) return;
    // A hidden list is empty, so there is nothing to decrypt in it.
    const name = encryptedName(encrypted, field, within.steps.length);
    if (name !== '') note(traps, 'emptiedCipher', name);
  }
}

export function trapFindings(traps: HashTraps): Finding[] {
  // If the same path also has bytes of another length, its 16-byte values are no UUIDs.
  const isNoted = (trap: Trap, path: string): boolean =>
    trap !== 'uuidSized' || traps.get('otherBytes')?.has(path) !== true;
  return MESSAGES.flatMap(({ trap, level, reason, hint }) => {
    const paths = [...(traps.get(trap) ?? [])].filter((path) => isNoted(trap, path));
    const named = paths.slice(0, NAMED_MAX).map((path) => `\`${path}\``);
    if (named.length === 0) return [];
    return findingAt(level, reason, hint(named.join(', ') + (paths.length > NAMED_MAX ? ' and more' : '')));
  });
}

interface Message extends Pick<Finding, 'level'> {
  readonly reason: CodeOf<Finding['level']>;
  readonly trap: Trap;
  readonly hint: (paths: string) => string;
}

const ONE_FORM = 'Join only fields of one type, or have the producers write the id as a string everywhere.';

const MESSAGES: readonly Message[] = [
  {
    trap: 'hashedCipher',
    level: 'mistake',
    reason: 'hash_of_ciphertext',
    hint: (paths) =>
      `A rule of the schema encrypts ${paths}, so \`hash\` gets ciphertext. One value then has another hash in each ` +
      'record, or with a deterministic cipher under each key, and a consumer that decrypts throws at a hash. ' +
      'Hide the field, or deliver it encrypted. To join, hash a field that is not encrypted.',
  },
  {
    trap: 'emptiedCipher',
    level: 'note',
    reason: 'empty_ciphertext',
    hint: (names) =>
      `These hidden fields are encrypted and can't be null, so they get an empty value: ${names}. A consumer that ` +
      'decrypts throws at it. Let such a field be null in the schema, or deliver it encrypted.',
  },
  {
    trap: 'fixedUuid',
    level: 'note',
    reason: 'two_hashes',
    hint: (paths) =>
      `The hash of ${paths} is made from the 16 bytes of a \`fixed\` UUID. The same UUID as a string has another ` +
      `hash, so a join of the two finds nothing. ${ONE_FORM}`,
  },
  {
    trap: 'uuidSized',
    level: 'note',
    reason: 'two_hashes',
    hint: (paths) =>
      `The hash of ${paths} is made from 16 bytes. If they are a UUID, the same UUID as a string has another hash, ` +
      `so a join of the two finds nothing. ${ONE_FORM}`,
  },
  {
    trap: 'quotedHeader',
    level: 'note',
    reason: 'two_hashes',
    hint: (paths) =>
      `The hash of ${paths} is made from a header in JSON quotes, with the quotes. The same string in a payload or ` +
      'key has another hash, so a join of the two finds nothing. Join on a field or the key, or have the producer ' +
      'write the header without quotes.',
  },
];

function trapIn({ text, binary }: Content, part: RecordPart): Trap | undefined {
  return part === 'headers' && /^".*"$/s.test(text ?? '') ? 'quotedHeader' : binary;
}

function note(traps: HashTraps, trap: Trap | undefined, path: string): void {
  if (trap !== undefined) traps.set(trap, (traps.get(trap) ?? new Set<string>()).add(path));
}

/** Caches `encryptedName` for each schema. A lookup searches the schema, and most records have the same paths. */
const answersOf = onceForEach<EncryptedFields, RecentlyUsed<string>>(
  () => new RecentlyUsed(FIELDS_MAX, ANSWERS_LENGTH_MAX),
);

/** Returns the field's full name in its schema, or the empty text if it isn't encrypted. */
function encryptedName(parts: EncryptedParts, { part, steps }: Field, impliedLists: number): string {
  const encrypted = parts[part];
  if (encrypted === undefined) return '';
  const answers = answersOf(encrypted);
  const read: ListedRead = { path: steps, isDeep: false, impliedLists };
  const key = JSON.stringify(read);
  const name = answers.get(key) ?? encrypted(read) ?? '';
  answers.set(key, name, key.length);
  return name;
}
