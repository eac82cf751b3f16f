/** What requests may name equals what is built. */
import { expect, it } from 'vitest';
import { SEGMENT_FORMAT_NAMES } from '../../src/engine/segment/formats.js';
import { FORMAT_NAMES } from '../../src/api/scan-request.js';

it('the formats of requests are those of the reader table', () => {
  expect(FORMAT_NAMES.toSorted()).toEqual(SEGMENT_FORMAT_NAMES.toSorted());
});
