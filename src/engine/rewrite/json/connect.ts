/**
 * Hides fields inside the envelope of Kafka Connect's `JsonConverter`: `{"schema": …, "payload": …}`. An envelope that
 * the converter accepts is still accepted after the rewrite.
 *
 * Invariant: only a schema that the converter wrote is exempt from the view's lists `keep`, `hide` and `hash`. Any
 * other may be user data, so the lists apply to it, except for the types that the converter needs.
 *
 * An envelope is *doubtful* if its schema is null or lacks `optional`, or if it repeats `schema` or `payload`. Then:
 * - If `hide` or `hash` names `schema`, or `keep` names a part of it, the record is treated as plain JSON.
 * - A `payload` that is hidden as a whole becomes `{}`, unless it is null. Paths apply to it as they do to plain JSON.
 */
import { onceForEach } from '../../../core/once-for-each.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { bufferOf } from '../../../core/record/buffer-of.js';
import { FieldRule, HIDDEN } from '../field-rule.js';
import { isAcceptedSchema, isWrittenSchema, SchemaNarrower } from './connect-schema.js';
import { JsonEdit, type JsonTools } from './edit.js';
import { readSchema } from './nodes.js';
import { CLOSE_OBJECT, type JsonTokens, NULL_START, OPEN_OBJECT } from './tokens.js';

/** Cache limits. Every record repeats its schema, and a topic has few. One with 500 columns takes about 100 kB. */
const SCHEMAS_KEPT_MAX = 16;
const SCHEMAS_KEPT_LENGTH_MAX = 256 * 1024;

/** The most members of an envelope. More than two are repeats (the last wins), which are rare and each cost a parse. */
const MEMBERS_MAX = 8;

/** Recognizes the member names `schema` and `payload` without allocating a string. */
const PARTS = FieldRule.keeping(['schema', 'payload']);

const NO_SCHEMA = Buffer.from('null');
const NO_FIELDS = Buffer.from('{}');
const SCHEMA_OF_NO_FIELDS = Buffer.from('{"type":"struct","optional":true,"fields":[]}');

interface Member {
  readonly isSchema: boolean;
  readonly start: number;
  readonly end: number;
}

/** The rewritten form of a stored schema. */
interface NewSchema {
  readonly json: Uint8Array;
  /** True if the converter wrote it. */
  readonly isWritten: boolean;
}

interface WrittenSchema extends NewSchema {
  readonly stored: string;
}

/** A cache shared by views with the same lists. Doubtful schemas aren't shared: they can contain one view's hashes. */
const writtenSchemasOf = onceForEach(
  (_ofPayload: FieldRule) => new RecentlyUsed<WrittenSchema>(SCHEMAS_KEPT_MAX, SCHEMAS_KEPT_LENGTH_MAX),
);

export class ConnectEnvelopes {
  private readonly tools: JsonTools;
  private readonly ofPayload: FieldRule;
  /** The rule for the member `schema`. */
  private readonly ofSchema: FieldRule;
  /** Caches the rewritten schemas by their stored text. Null if the text is not a Connect schema. */
  private readonly schemas = new RecentlyUsed<NewSchema | null>(SCHEMAS_KEPT_MAX, SCHEMAS_KEPT_LENGTH_MAX);

  /** `rule` is the rule for the whole envelope; its action is `enter`. */
  constructor(rule: FieldRule, tools: JsonTools) {
    const ofPayload = rule.member('payload');
    this.ofPayload = ofPayload.action === 'hide' ? HIDDEN : ofPayload;
    this.ofSchema = rule.member('schema');
    this.tools = tools;
  }

  /** Rewrites the top-level value. Returns false, and consumes nothing, if that is not an envelope. */
  rewrite(edit: JsonEdit): boolean {
    const { tokens } = edit;
    const members = membersOfEnvelope(tokens);
    tokens.at = tokens.start;
    if (members === undefined) return false;
    const isRepeated = members.length > 2;
    const schemas = members.map((one) => (one.isSchema ? this.schemaFor(tokens.bytes, one, isRepeated) : undefined));
    if (schemas.includes(null)) return false;
    // If the whole payload of a doubtful envelope is hidden, the output must not reveal its type or its length.
    const isEmptied = this.ofPayload === HIDDEN && !schemas.some((schema) => schema?.isWritten);
    members.forEach(({ start, end }, at) => {
      const json = schemas[at]?.json ?? (isEmptied && tokens.bytes[start] !== NULL_START ? NO_FIELDS : undefined);
      tokens.at = json === undefined ? start : end;
      if (json === undefined) return edit.value(this.ofPayload, undefined, 1);
      edit.cut(start, end);
      this.tools.out.copy(json);
    });
    tokens.hasMore(CLOSE_OBJECT);
    return true;
  }

  private schemaFor(bytes: Uint8Array, { start, end }: Member, isRepeated: boolean): NewSchema | null {
    const stored = bufferOf(bytes).toString('utf8', start, end);
    if (isRepeated) return this.doubtful(stored);
    const known = this.schemas.get(stored);
    if (known !== undefined) return known;
    const shared = writtenSchemasOf(this.ofPayload);
    const written = shared.get(stored) ?? this.written(stored);
    const schema = written ?? this.doubtful(stored);
    if (stored.length > SCHEMAS_KEPT_LENGTH_MAX) return schema;
    if (written !== undefined) shared.set(written.stored, written, stored.length);
    this.schemas.set(written?.stored ?? stored, schema, stored.length);
    return schema;
  }

  private written(stored: string): WrittenSchema | undefined {
    const document = readSchema(stored);
    if (!isWrittenSchema(document.root)) return undefined;
    const json = new SchemaNarrower(document, 'written').narrowed(document.root, this.ofPayload);
    return { json: Buffer.from(json), isWritten: true, stored };
  }

  /** Rewrites a doubtful schema. Returns null if the converter would reject it, or if a list treats it as data. */
  private doubtful(stored: string): NewSchema | null {
    const { ofSchema, ofPayload } = this;
    const isUnlisted = ofSchema.action === 'hide' && ofSchema.path === '';
    const stays = ofSchema.action === 'keep' || (ofSchema.action === 'enter' && ofSchema.keepsUnlisted);
    if (!isUnlisted && !stays) return null;
    const document = readSchema(stored);
    if (document.root.kind === 'null') return { json: NO_SCHEMA, isWritten: false };
    if (!isAcceptedSchema(document.root)) return null;
    const narrower = new SchemaNarrower(document, stays ? 'accepted' : 'bare');
    const json = ofPayload === HIDDEN ? SCHEMA_OF_NO_FIELDS : Buffer.from(narrower.narrowed(document.root, ofPayload));
    return { json: ofSchema.action === 'enter' ? this.withoutListed(json) : json, isWritten: false };
  }

  /** Applies the listed paths that start with `schema.` to the rewritten schema. */
  private withoutListed(json: Uint8Array): Uint8Array {
    const { out } = this.tools;
    const start = out.length;
    const edit = new JsonEdit(this.tools, json, 0, json.length);
    edit.value(this.ofSchema, undefined, 1);
    edit.finish();
    const edited = Buffer.from(out.bytes.subarray(start, out.length));
    out.length = start;
    return edited;
  }
}

/** Returns the values of an object that has `schema` and `payload`, and nothing else. */
function membersOfEnvelope(tokens: JsonTokens): Member[] | undefined {
  if (tokens.peek() !== OPEN_OBJECT) return undefined;
  let members: Member[] | undefined;
  for (let has = tokens.open(CLOSE_OBJECT, 0); has; has = tokens.hasMore(CLOSE_OBJECT)) {
    tokens.name();
    if (!tokens.hasEscapes && PARTS.memberAt(tokens.bytes, tokens.textStart, tokens.textEnd) === HIDDEN)
      return undefined;
    const name = tokens.text;
    const first = tokens.peek();
    const isSchema = name === 'schema' && (first === OPEN_OBJECT || first === NULL_START);
    if (!(isSchema || name === 'payload') || members?.length === MEMBERS_MAX) return undefined;
    const start = tokens.at;
    tokens.skipValue(1);
    (members ??= []).push({ isSchema, start, end: tokens.at });
  }
  return members?.some(({ isSchema }) => isSchema !== members[0]!.isSchema) ? members : undefined;
}
