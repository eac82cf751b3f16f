/** The tools that look at the newest records of a topic: `fields` and `why_no_match`. */
import * as z from 'zod';
import type { Field } from '../../api/browse/fields.js';
import type { FunnelNodeReply, RangeRead } from '../../api/preview.js';
import type { Findings } from './replies.js';
import { CODEC, definitionOf, SOURCE, type Tool, TOPIC } from './tool.js';
import { resolveTopic } from './topic-places.js';

const FIELDS_INPUT = z.object({ topic: TOPIC, source: SOURCE, codec: CODEC });

export const FIELDS: Tool<typeof FIELDS_INPUT> = {
  name: 'fields',
  title: "List a topic's fields",
  description:
    "Lists the fields in a sample of a topic's newest records, each with its path, its types, and filters for its " +
    'most frequent values. Call it before you write a filter that names a field.',
  input: FIELDS_INPUT,
  async run(given, { clientFor, codec: byDefault }, signal) {
    const winnow = clientFor(signal);
    const { topic, source, codec = byDefault } = given;
    const reply = await winnow.fields({ ...(await resolveTopic(winnow, topic, source)), ...(codec && { codec }) });
    const gaps = reply.undecoded.map(
      ({ reason, records, detail = reason }) => `Records that don't decode: ${records} (${detail}).`,
    );
    if (reply.records_with_more > 0) gaps.push(`Records with more fields than are listed: ${reply.records_with_more}.`);
    return sampleFindings(reply, [...reply.fields.map(fieldItem), ...(reply.declared_fields ?? [])], gaps);
  },
};

const WHY_INPUT = FIELDS_INPUT.extend({ filter: z.string().describe('The filter that you gave to the tool search.') });

export const WHY_NO_MATCH: Tool<typeof WHY_INPUT> = {
  name: 'why_no_match',
  title: 'Explain why nothing matched',
  description:
    "Tries a filter on a sample of a topic's newest records, and counts how many each of its conditions matched and " +
    'rejected. "unknown" counts those where a field is missing, or has a type that the test cannot take ' +
    '("mismatch"). The notes name misspelt fields and wrong types, with what to write instead.',
  input: WHY_INPUT,
  async run(given, { clientFor, codec }, signal) {
    const winnow = clientFor(signal);
    const place = await resolveTopic(winnow, given.topic, given.source);
    // A search goes on after a broken record, so its explanation must too.
    const filter = { ...definitionOf(given.filter, given.codec ?? codec), fault_policy: 'drop' } as const;
    const reply = await winnow.filters.preview(filter, { ...place, max_records: 0 });
    const { funnel, hints = [], warnings = [] } = reply;
    const gaps = funnel.unjudged.map(
      ({ reason, records }) => `Records that the filter couldn't evaluate: ${records} (${reason}).`,
    );
    return sampleFindings(reply, conditionsOf(funnel.root, 0), gaps, [...hints, ...warnings.map(({ hint }) => hint)]);
  },
};

function fieldItem(field: Field): object {
  return { ...field, top_values: field.top_values.map(({ filter, records }) => ({ filter, records })) };
}

/** Flattens the tree into a list with depths, so that it can be split across several replies. */
function conditionsOf(node: FunnelNodeReply, depth: number): object[] {
  const { label, match, no_match, unknown, mismatch, not_reached, rejected, children = [] } = node;
  return [
    { condition: label, depth, match, no_match, unknown, mismatch, not_reached, rejected },
    ...children.flatMap((child) => conditionsOf(child, depth + 1)),
  ];
}

/** `gaps` say which records of the sample the items don't cover. */
function sampleFindings(
  { examined, matched, sample }: RangeRead & { readonly matched?: number },
  items: readonly object[],
  gaps: readonly string[],
  advice: readonly string[] = [],
): Findings {
  const isWhole = sample?.is_whole === true && !sample.held_back?.length;
  return {
    items: items.map((item) => JSON.stringify(item)),
    isComplete: isWhole && gaps.length === 0,
    totals: { examined, matched },
    notes: [
      ...(isWhole ? [] : ['This is only a sample. The tool search reads all records.']),
      ...advice,
      ...gaps,
      ...(sample?.problems ?? []).map(({ partition, detail }) => `partition ${partition}: ${detail}`),
    ],
  };
}
