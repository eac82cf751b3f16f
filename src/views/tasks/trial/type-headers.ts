/**
 * Warns if a view hides or hashes a header that tells a deserializer the record's class, such as Spring's `__TypeId__`
 * (docs/contract/filter-check.md "Hidden fields"). `keep`, `hide` and `hash` treat such a header like any other.
 */
import { KEY_CLASS_HEADERS } from '../../../engine/rewrite/naming-headers.js';
import type { Finding } from '../../../api/filter-request.js';
import { note } from '../../../api/findings.js';
import { type Field, pathText } from './field-tree.js';

interface Deserializer {
  readonly name: string;
  /** The part of the record that it reads. */
  readonly part: 'payload' | 'key';
  readonly headers: readonly string[];
  /** The consumer setting that names the class, so that the headers aren't needed. */
  readonly setting: string;
}

const SPRING = "Spring's JSON deserializer";
const APICURIO = "Apicurio's deserializer";

const DESERIALIZERS: readonly Deserializer[] = [
  {
    name: SPRING,
    part: 'payload',
    headers: ['__TypeId__', '__ContentTypeId__', '__KeyTypeId__'],
    setting: 'spring.json.value.default.type=CLASS and spring.json.use.type.headers=false',
  },
  {
    name: SPRING,
    part: 'key',
    headers: KEY_CLASS_HEADERS.spring,
    setting: 'spring.json.key.default.type=CLASS and spring.json.use.type.headers=false',
  },
  {
    name: APICURIO,
    part: 'payload',
    headers: ['apicurio.value.msgType'],
    setting: 'apicurio.registry.deserializer.value.return-class=CLASS',
  },
  {
    name: APICURIO,
    part: 'key',
    headers: KEY_CLASS_HEADERS.apicurio,
    setting: 'apicurio.registry.deserializer.key.return-class=CLASS',
  },
];

/** By the name of a header: the path of `hide` or `hash` that covers it, or "" if only `keep` lacks it. */
export type LostTypeHeaders = Map<string, string>;

/** `fields` are those of a stored record. Nobody needs the class of a key that is hidden. */
export function noteTypeHeaders(lost: LostTypeHeaders, fields: readonly Field[]): void {
  const hasKey = fields.some(({ part, steps, rule }) => part === 'key' && steps.length === 0 && rule.action !== 'hide');
  for (const { part, steps, rule } of fields) {
    if (part !== 'headers' || steps.length !== 1 || (rule.action !== 'hide' && rule.action !== 'hash')) continue;
    const reader = DESERIALIZERS.find(({ headers }) => headers.includes(steps[0]!));
    if (reader !== undefined && (reader.part === 'payload' || hasKey)) lost.set(steps[0]!, rule.path);
  }
}

export function typeHeaderFindings(lost: LostTypeHeaders, lists: readonly { readonly list: string }[]): Finding[] {
  const hasKeep = lists.some(({ list }) => list === 'keep');
  return DESERIALIZERS.flatMap(({ name, part, headers, setting }) => {
    const names = headers.filter((header) => lost.has(header));
    if (names.length === 0) return [];
    const listed = [...new Set(names.map((header) => lost.get(header)!))].filter((path) => path !== '');
    const paths = names.map((header) => pathText({ part: 'headers', steps: [header] }));
    const steps = [
      ...(listed.length > 0 ? [`take \`${listed.join(',')}\` out of \`hide\` or \`hash\``] : []),
      ...(hasKeep ? [`add \`${paths.join(',')}\` to \`keep\``] : []),
    ];
    const hint =
      `${name} takes the ${part}'s class from ${names.join(', ')}, and the view doesn't deliver that. ` +
      `Either ${steps.join(' and ')}, or have consumers set ${setting}.`;
    return note('type_header', hint);
  });
}
