/** The warnings about a filter, which every route that takes one returns (docs/contract/scan-protocol.md §2). */
import * as Type from 'typebox';
import { words } from './primitives.js';

const LEVELS = ['mistake', 'unchecked', 'note'] as const;

export const RemedySchema = Type.Object(
  { cli: Type.String(), console: Type.String() },
  {
    $id: 'Remedy',
    description: 'For the console, which shows `console` where the message has `cli`. Other clients can ignore it.',
  },
);

export const WarningsSchema = Type.Array(
  Type.Object(
    {
      level: Type.Optional(words(LEVELS, 'As in a finding. A note always has it, and stops no change.')),
      pointer: Type.String({ description: 'A JSON pointer into the filter.' }),
      position: Type.Optional(
        Type.Integer({ minimum: 0, description: 'Only for the cel dialect: UTF-8 bytes into the text.' }),
      ),
      reason: Type.String({ description: 'A stable code that programs can match on.' }),
      hint: Type.String(),
      remedy: Type.Optional(RemedySchema),
      keep: Type.Optional(
        Type.Array(Type.String(), {
          description: "With `keep_missing` and `kept_whole`: the whole list `keep` that delivers today's fields.",
        }),
      ),
    },
    { $id: 'Warning' },
  ),
);
export type Warning = Type.Static<typeof WarningsSchema>[number];

/** A warning of the checks before a change (docs/contract/filter-check.md). */
export const FindingSchema = Type.Object(
  {
    ...WarningsSchema.items.properties,
    level: words(LEVELS, 'A likely mistake, a check that failed, or something to know.'),
  },
  { $id: 'Finding' },
);

/** The optional `warnings` member, for replies to requests with a filter. (`validate` always has the member.) */
export const WARNINGS_MEMBER = {
  warnings: Type.Optional(
    Type.Array(WarningsSchema.items, {
      description: 'Likely mistakes in the request, such as those that `validate` reports. Absent if there are none.',
    }),
  ),
} as const;

/** A scan's hints are apart from its `warnings`, because brokers pass `warnings` on to their subscribers. */
export const HINTS_MEMBER = {
  hints: Type.Optional(
    Type.Array(WarningsSchema.items, {
      description:
        'Likely mistakes in the filter that the first records show, with the reason `no_record_fits`. A hint may name the fields of a record, but quotes no value. Absent if there are none.',
    }),
  ),
} as const;
