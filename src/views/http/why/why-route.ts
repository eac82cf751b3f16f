/** The route that explains one record of a view. Its answers quote filters, so it needs `filter:read`. */
import { WhyReplySchema, WhyRequestSchema } from '../../../api/view-why.js';
import { route } from '../../../server/http/route.js';
import { VIEW } from '../../../server/http/routes/catalog-examples.js';
import { permit, viewOf } from '../routes/view-call.js';
import { explainRecord } from './explain-record.js';

const ACCESS = ['filter:read'] as const;
const RECORD = { partition_id: 0, offset: 41 };

export const WHY_ROUTE = route({
  id: 'explainViewRecord',
  method: 'POST',
  url: '/v1/views/:name/why',
  label: 'views',
  params: { name: VIEW.name },
  access: ACCESS,
  before: (call) => permit(call, ACCESS, viewOf(call).name),
  summary: "Say why each of a view's groups did or didn't get a record",
  description: "Also requires the grants to search the view's base.",
  body: WhyRequestSchema,
  examples: [RECORD],
  reply: {
    description: 'The state of the record, and one answer for each group.',
    schema: WhyReplySchema,
    example: {
      topic: VIEW.topic,
      ...RECORD,
      record: 'unwritten',
      detail: "It isn't written yet. The next offset is 0.",
      groups: [],
      notes: [],
    },
  },
  handle: ({ body, ...call }) => explainRecord(call, body),
});
