/** How a reader tells a cut log from a sound one, when it looks again at offset 9. */
import { expect, it } from 'vitest';
import { checkReadMark } from '../../src/client/read-mark.js';
import type { Page } from '../../src/api/page.js';

const KAFKA = 'kafka=one/7@0-9';
const IGGY = 'iggy@9=0000000a-17/640';

it.each([
  ['another record', IGGY, { safe_ack_offset: 9, log_identity: 'iggy@9=0000000b-18/640' }],
  ['another leader epoch', KAFKA, { safe_ack_offset: 9, log_mark: 'kafka=one/8@9-9' }],
  ['another topic', KAFKA, { safe_ack_offset: 9, log_mark: 'kafka=two/7@9-9' }],
  ['a shorter log', IGGY, { frontier: 8 }],
  ['a purged log', IGGY, {}],
])('%s stops the partition', (_, identity, page) => {
  expect(() => checkReadMark({ offset: 9, identity }, page as Page)).toThrow('cut or replaced');
});

it.each([
  ['the same record at another byte', IGGY, { safe_ack_offset: 9, log_identity: 'iggy@9=0000000a-17/0' }],
  ['the same leader epoch', KAFKA, { safe_ack_offset: 9, log_mark: 'kafka=one/7@9-9' }],
  ['a later record after compaction', KAFKA, { safe_ack_offset: 12, log_mark: 'kafka=one/8@12-12' }],
  ['a log that retention has emptied', KAFKA, { skipped_offsets: 1 }],
])('%s lets it go on', (_, identity, page) => {
  expect(() => checkReadMark({ offset: 9, identity }, page as Page)).not.toThrow();
});
