/**
 * Turns a JSON sample into CBOR for `winnow test`, because nobody writes CBOR by hand.
 *
 * Invariant: valid CBOR is never converted. Only JSON objects and arrays are, which are never valid CBOR. In CBOR, `{`
 * and `[` begin a string with an eight-byte length, so a zero byte must follow, which JSON never has. Leading white
 * space would be a complete item with trailing bytes, and a byte order mark an unknown value. Scalars aren't converted,
 * because they are ambiguous: `5` is JSON, and also the CBOR for −22.
 */
import { problemOf } from '../../core/error-codes.js';
import { readJsonBytes } from '../../core/json/exact-json.js';
import { plainJson } from '../../core/json/plain-json.js';
import { encodeCbor } from '../../api/cbor.js';

const JSON_START = /^(\xef\xbb\xbf)?[ \t\r\n]*[[{](?!\0)/;

export interface ConvertedSample {
  /** Absent if the payload stays as it is. */
  readonly converted?: Uint8Array;
  readonly note?: string;
}

/** Converts the payload if it is a JSON object or array. Integers keep every digit. */
export function cborSample(payload: Buffer): ConvertedSample {
  const start = JSON_START.exec(payload.toString('latin1'));
  if (start === null) return {};
  try {
    const document = readJsonBytes(payload.subarray(start[1]?.length));
    const converted = encodeCbor(plainJson(document, document.root));
    return { converted, note: `The JSON sample was converted to ${converted.length} bytes of CBOR.` };
  } catch (thrown) {
    const { code, detail } = problemOf(thrown);
    if (code === 'backend') throw thrown;
    return { note: `The payload looks like JSON but can't be converted, so it is read as CBOR. ${detail}` };
  }
}
