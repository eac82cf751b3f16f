/**
 * Recognizes errors of older Winnow services by their message text, where they send no field for it. For example, a
 * fault has no `cause` up to 0.5.0.
 *
 * Invariant: these phrases are what those releases wrote, so they never change. Their clients look for the same
 * phrases, so our messages keep them too (test/core/released-phrases.test.ts).
 */
import type { Cause } from './record/diagnosis.js';

/** By the reason of a fault. The first that matches counts. */
const FAULT_PHRASES: Readonly<Record<string, readonly (readonly [Cause, RegExp])[]>> = {
  unknown_schema: [
    ['not_looked_up', /was not looked up, because too many other records named unknown schemas/],
    ['encrypted', /is encrypted by a rule of schema/],
    ['key_schema', /in the key,/],
    ['reader_schema', /can't read the record's schema/],
    ['not_listed', /is not in schema_refs/],
    ['not_in_registry', /the schema registry doesn't have/],
    ['not_in_glue', /Glue has no schema/],
    ['not_of_glue', /the schema registry is AWS Glue/],
    ['no_registry', /is not in the request or the schema folder/],
  ],
  malformed: [
    ['no_registry', /give a schema registry or a schema folder/],
    ['auto_codec', /use the codec (auto|json)/],
    ['other_codec', /: use the codec /],
    ['glue', /AWS Glue/],
    ['compressed', /is compressed with/],
    ['other_format', /if the payload is Avro or Protobuf|the payload seems to be in another format/],
    ['plain_text', /use the codec text/],
    ['cut_off', /the JSON is cut off/],
    ['lax_value', /JSON has no NaN|half of a surrogate pair/],
    ['lax_syntax', /JSON (has no|writes|needs)|unknown escape|must be escaped/],
  ],
  missing_schema: [['glue', /AWS Glue/]],
};

export function causeInDetail(reason: string, detail = ''): Cause | undefined {
  if (!Object.hasOwn(FAULT_PHRASES, reason)) return undefined;
  return FAULT_PHRASES[reason]!.find(([, phrase]) => phrase.test(detail))?.[0];
}

export function saysUnknownRoute(detail: string): boolean {
  return detail.startsWith('Unknown path');
}

/** True if a service doesn't know a request's route, or one of its parameters or members. */
export function saysUnknownRequest(detail: string): boolean {
  return saysUnknownRoute(detail) || /^(Unknown query parameter|\S+ is not a known member)/.test(detail);
}

export function saysUnknownView(detail: string, name: string): boolean {
  return detail.startsWith(`There is no view ${JSON.stringify(name)}.`);
}

/** True if a preview's hint names a field of the wrong type. */
export function saysMismatch(hint: string): boolean {
  return /, but is (compared with|used as) /.test(hint);
}
