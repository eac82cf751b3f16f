/** The messages of a channel and their replies (docs/contract/channel.md). */
import * as Type from 'typebox';
import { CLOSED } from './primitives.js';
import type { ProblemDocument } from './problem.js';
import type { LeftOutFrame } from './reply-frames.js';
import { CATALOG_MEMBERS, FILTER_MEMBERS } from './scan-request.js';
import type { Warning } from './warnings.js';

const FilterId = Type.String({ minLength: 1, maxLength: 128 });

/** A message has exactly one of these members. A worker checks `records` while it reads them. */
export const ChannelMessageSchema = Type.Object(
  {
    add: Type.Optional(Type.Object({ id: FilterId, ...FILTER_MEMBERS, revision: CATALOG_MEMBERS.revision }, CLOSED)),
    remove: Type.Optional(Type.String()),
    records: Type.Optional(Type.Unknown()),
  },
  CLOSED,
);

export type AddedFilter = NonNullable<Type.Static<typeof ChannelMessageSchema>['add']>;

export interface BatchReply {
  readonly matches: { readonly id: string; readonly offsets: number[] }[];
  readonly left_out: LeftOutFrame['records'];
}

export type ChannelReply =
  | BatchReply
  | { readonly added: string; readonly warnings?: readonly Warning[] }
  | { readonly removed: string }
  | { readonly problem: ProblemDocument };
