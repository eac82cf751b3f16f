/** Parses the field paths of `--select` and `--count-by`, and of the same options of `POST /v1/search`. */
import { refuse } from '../../../core/error-codes.js';
import { EXPRESSIONS } from '../../filter/dialect/dialects.js';
import type { RowField } from '../plan/spec.js';

const { nestedFieldOf, fieldText, meantField } = EXPRESSIONS.writing!;

export const RECORD_FIELDS: readonly string[] = [
  'key',
  'time',
  'topic',
  'partition',
  'offset',
  'size',
  'schema',
  'schema_id',
];

/** Refuses an invalid path. `option` names the option for the message, and `pointer` locates it in a request. */
export function parseRowField(text: string, option: string, pointer?: string): RowField {
  const field = nestedFieldOf(text);
  if (field !== undefined && (field.root !== 'record' || RECORD_FIELDS.includes(String(field.path[0])))) return field;
  const detail = `${option} takes paths such as user.id or items[0], not "${text}". ${adviceFor(text)}`;
  return refuse('invalid_request', detail, pointer === undefined ? {} : { field: pointer });
}

function adviceFor(text: string): string {
  const meant = meantField(text);
  const literal = fieldText([text]);
  const offer = meant === undefined ? literal : fieldText(meant.path, meant.root);
  if (offer !== literal) return `Did you mean ${offer}?`;
  if (/^record\b/.test(text)) return `A record has ${RECORD_FIELDS.map((one) => `record.${one}`).join(', ')}.`;
  // JSONPath has a star for each element, and jq a dot in front.
  const ofElements = text.replaceAll('[*]', '[]').replace(/^\$?\./, '');
  if (nestedFieldOf(ofElements)?.inner !== undefined) return `Did you mean ${ofElements}?`;
  const steps = /^[^.[\]]+(?:\.[^.[\]]+)+$/.test(text) ? `Did you mean ${fieldText(text.split('.'))}? ` : '';
  return `${steps}For a field of that name, write ${literal}.`;
}
