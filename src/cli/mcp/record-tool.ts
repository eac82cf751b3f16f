/** The MCP tool `record`, which reads one whole record. It is a search of one offset that truncates no value. */
import * as z from 'zod';
import { searchFindings } from './search-findings.js';
import { CODEC, definitionOf, SELECT, SOURCE, type Tool, TOPIC } from './tool.js';
import { resolveTopic } from './topic-places.js';

const INPUT = z.object({
  topic: TOPIC,
  partition: z.int().min(0).describe('As the tool search gives it.'),
  offset: z.int().min(0).describe('As the tool search gives it.'),
  select: SELECT,
  source: SOURCE,
  codec: CODEC,
});

export const RECORD: Tool<typeof INPUT> = {
  name: 'record',
  title: 'Read one record',
  description:
    'Reads one whole record, with its key and headers. A very large one comes in numbered parts, whose texts join ' +
    'to its JSON. Use select to read less of it.',
  input: INPUT,
  async run(given, { clientFor, codec }, signal) {
    const { topic, source, partition, offset, select } = given;
    const options = {
      ...(await resolveTopic(clientFor(signal), topic, source)),
      filter: definitionOf('true', given.codec ?? codec),
      partitions: [partition],
      offsets: { start: offset, end: offset + 1 },
      ...(select && { select }),
    };
    const findings = await searchFindings({ clientFor, options }, signal);
    const isAbsent = findings.isComplete && findings.items.length === 0 && findings.notes.length === 0;
    return isAbsent ? { ...findings, notes: ['There is no record at this offset.'] } : findings;
  },
};
