/**
 * Finds the records (rows of the frame table, `frames.ts`) that the host, the calling TypeScript code, would decode
 * exactly like a record that it has just decoded.
 *
 * The host trusts the answers of `row-filters.ts` only after it has checked a record's content type, schema, encryption
 * and size. For a valid JSON object, those checks depend only on the record's flags (marks), its size and its *names*:
 * the headers that name a codec or a schema. So the host checks one row, the *model*, and this file compares the
 * following rows with the model.
 */
import { copySpan } from './byte-spans';
import { FRAME_END_AT, MARKS_AT, PAYLOAD_END_AT, PAYLOAD_START_AT } from './frames';
import { PAYLOAD_REASONS } from './json/json';
import { NAMES_AT, READ_BUFFER_AT } from './layout';
import { isSame, readNames } from './prefilter/prefilter';

const OPEN_OBJECT: u8 = 0x7b;

/** Room for the 256 bytes that `readNames` may copy, and for one vector beyond them. */
const MODEL_NAMES: usize = memory.data(272, 16);

/**
 * Counts the consecutive rows after `model`, at most `most`, that are read like the model and have at most
 * `payloadBytesMax` bytes. The last `walkJson` must have walked all these rows.
 */
export function countAlikeRows(model: usize, most: usize, payloadBytesMax: usize): usize {
  const namesLength = readNamesOfRow(model);
  if (namesLength < 0 || !isValidObject(model, payloadBytesMax)) return 0;
  copySpan(MODEL_NAMES, NAMES_AT, <usize>namesLength);
  const marks = load<u8>(model, MARKS_AT);
  for (let count: usize = 0; count < most; count++) {
    const row = model + 1 + count;
    if (load<u8>(row, MARKS_AT) != marks || !isValidObject(row, payloadBytesMax)) return count;
    if (readNamesOfRow(row) != namesLength || !isSame(MODEL_NAMES, NAMES_AT, <usize>namesLength)) return count;
  }
  return most;
}

function isValidObject(row: usize, payloadBytesMax: usize): bool {
  const start = <usize>load<u32>(row << 2, PAYLOAD_START_AT);
  const length = <usize>load<u32>(row << 2, PAYLOAD_END_AT) - start;
  return (
    load<u8>(row, PAYLOAD_REASONS) == 0 && length <= payloadBytesMax && load<u8>(READ_BUFFER_AT + start) == OPEN_OBJECT
  );
}

function readNamesOfRow(row: usize): i32 {
  const start = READ_BUFFER_AT + <usize>load<u32>(row << 2, PAYLOAD_END_AT);
  const end = READ_BUFFER_AT + <usize>load<u32>(row << 2, FRAME_END_AT);
  return start == end ? 0 : readNames(start, end, true);
}
