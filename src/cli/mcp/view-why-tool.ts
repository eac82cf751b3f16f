/** The tool `view_why`, which answers as `winnow view why` does. */
import * as z from 'zod';
import { askWhy, NOTHING_FOUND } from '../admin/why-records.js';
import { DEADLINE_MS } from './search-findings.js';
import { timeOf } from './search-tool.js';
import type { Tool } from './tool.js';

const INPUT = z.object({
  view: z.string().describe('The name of a view.'),
  filter: z
    .string()
    .optional()
    .describe('Finds the record in the base, such as id == 42. Or give partition and offset.'),
  since: z.string().optional().describe('With filter: search from this time on, as in the tool search.'),
  partition: z.int().min(0).optional().describe("The record's partition."),
  offset: z.int().min(0).optional().describe("The record's offset."),
  group: z.string().optional().describe('Answer only for this consumer group.'),
});

export const VIEW_WHY: Tool<typeof INPUT> = {
  name: 'view_why',
  title: "Explain why a view's consumers did or didn't get a record",
  description:
    'Says for each consumer group of a view what became of a record, under the filter that ran at the time. Winnow ' +
    'sees commits, not deliveries, so pass on the conditions in each detail. If the answer is uncertain, give all verdicts. ' +
    'Name a filter by its change, which undo and rewind take, and not by its revision.',
  input: INPUT,
  async run(given, { clientFor }, signal) {
    const since = given.since === undefined ? undefined : timeOf(given.since, 'since');
    const { replies, doubts } = await askWhy(clientFor(signal), { ...given, since, deadlineMs: DEADLINE_MS });
    return {
      items: replies.map((reply) => JSON.stringify(reply)),
      isComplete: doubts.length === 0,
      notes: replies.length + doubts.length === 0 ? [NOTHING_FOUND] : doubts,
    };
  },
};
