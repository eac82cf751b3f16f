/**
 * Says which hidden or hashed fields of the latest schema a consumer may refuse or misread, and what it must set
 * (docs/contract/filter-check.md "Hidden fields"). All are notes, because only the owner knows the consumers.
 */
import type { CodeOf } from '../../../api/warning-codes.js';
import type { RegistrySchema } from '../../../engine/codec/schema-source.js';
import { LISTED_PATH_LENGTH_MAX } from '../../../core/limits/rewrite-limits.js';
import { RewriteFault } from '../../../engine/rewrite/fault.js';
import type { Finding } from '../../../api/filter-request.js';
import { note } from '../../../api/findings.js';
import { type Field, pathText } from './field-tree.js';
import { type Needs, needsBy } from './schema-needs.js';

/** The most fields that one finding names. It only counts the rest, for which the advice is the same. */
const NAMED_MAX = 16;

const NO_VALIDATION =
  'Consumers must turn validation off: "validate": False for Confluent\'s JSONDeserializer in Python, and ' +
  'json.fail.invalid.schema=false in Java, where that is the default.';

/** AWS's serializer validates, but its deserializer and its converter for Connect don't. */
const GLUE_VALIDATION =
  "AWS's deserializer doesn't validate, so it reads them. A consumer that validates them itself must stop that, and " +
  "AWS's serializer refuses to write them again with the same schema.";

/** What to do about a broken rule of a JSON Schema, and about a `$ref` that leads nowhere. */
interface Advice {
  readonly onRule: string;
  readonly onLostRef: string;
}

const FOR_CONFLUENT: Advice = {
  onRule: NO_VALIDATION,
  onLostRef: `Register that file as a reference of the schema, and let Winnow read its subject. Until then: ${NO_VALIDATION}`,
};

const FOR_GLUE: Advice = {
  onRule: GLUE_VALIDATION,
  onLostRef: "Glue has no references, so copy that file into the schema's `definitions`, and point the `$ref` there.",
};

const LEAVE_OUT =
  'Have the sink drop them: add the transform org.apache.kafka.connect.transforms.ReplaceField$Value after any that ' +
  'unwraps the row, with their names in its `exclude`.';

interface NeedingField extends Needs {
  readonly field: Field;
}

/** `fields` are those of the schema. */
export function consumerFindings(schema: RegistrySchema, fields: readonly Field[], isGlue: boolean): Finding[] {
  try {
    const needsOf = needsBy(schema);
    const changed = fields.filter(({ part, rule, within }) => part === 'payload' && rule.action !== 'keep' && !within);
    return findingsOf(
      changed.map((field) => ({ field, ...needsOf(field) })),
      schema.source !== null,
      isGlue ? FOR_GLUE : FOR_CONFLUENT,
    );
  } catch (thrown) {
    if (!(thrown instanceof RewriteFault)) throw thrown;
    const hint = `The view may be unable to rewrite a record of the latest schema: ${thrown.detail}.`;
    return [note('not_rewritable', hint)];
  }
}

function findingsOf(all: readonly NeedingField[], isAvro: boolean, { onRule, onLostRef }: Advice): Finding[] {
  const findings: Finding[] = [];
  /** `why` is falsy for an unaffected field. Otherwise it returns true, or a detail to print after the path. */
  const add = (
    reason: CodeOf<'note'>,
    why: (one: Needs) => string | boolean | undefined,
    fact: string,
    advice: string,
  ): void => {
    const meant = all.filter(why);
    if (meant.length === 0) return;
    const named = meant.slice(0, NAMED_MAX).map((one) => {
      const path = `\`${pathText(one.field).slice(0, LISTED_PATH_LENGTH_MAX)}\``;
      return why(one) === true ? path : `${path} (${String(why(one)).slice(0, LISTED_PATH_LENGTH_MAX)})`;
    });
    const more = meant.length > named.length ? ` and ${meant.length - named.length} more` : '';
    findings.push(note(reason, `${fact}: ${named.join(', ')}${more}. ${advice}`));
  };
  add(
    'hash_misfit',
    ({ unfitType }) => unfitType,
    "A hash is no value of these fields' types, so Connect or its sink may refuse every record",
    'If such a consumer reads the view, list them in `hide` instead.',
  );
  add(
    'schema_constraint',
    ({ keywords }) => keywords?.filter((keyword) => keyword !== '$ref').join(', '),
    'Hidden or hashed, these fields may break a rule of the JSON Schema',
    onRule,
  );
  add(
    'schema_constraint',
    ({ keywords }) => keywords?.includes('$ref'),
    "The JSON Schema has a `$ref` that Winnow couldn't get from the registry, so it doesn't know what is required in",
    onLostRef,
  );
  add(
    'null_is_default',
    ({ readsAsDefault }) => readsAsDefault,
    'These hidden fields have a default, which Connect reads in place of null, so a sink stores a value that looks real',
    // The converter for JSON Schema puts the default in before any sink sees the null.
    isAvro ? `${LEAVE_OUT} For Confluent's JDBC sink, replace.null.with.default=false does too.` : LEAVE_OUT,
  );
  return findings;
}
