/** A connection's repeated reads share one object, which must never stand for another read. */
import { expect, it } from 'vitest';
import type { Read } from '../../../src/server/audit/read.js';
import { ClientIdentity } from '../../../src/views/proxy/client-identity.js';
import { ConnectionAudit } from '../../../src/views/proxy/connection-audit.js';

const FIRST = { topic: 'orders', view: 'eu', filter_digest: 'a' };

it.each([{ filter_digest: 'b' }, { topic: 'new-base' }, { group: 'g' }, { topic: 'eu', view: undefined }])(
  'a read with %j is another one',
  (change) => {
    const reads: Read[] = [];
    const identity = new ClientIdentity('127.0.0.1', 'CN=billing');
    const audit = new ConnectionAudit({ note: (read) => void reads.push(read) }, 'kafka', identity);
    for (const read of [FIRST, { ...FIRST }, { ...FIRST, ...change }]) audit.noteRead(read, 1);
    expect(reads[1]).toBe(reads[0]);
    expect(reads[2]).toMatchObject({ caller: 'CN=billing', ...FIRST, ...change });
  },
);
