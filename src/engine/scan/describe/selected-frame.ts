/**
 * Writes the `record` frames of a search with `select` (docs/contract/search.md §7). The scan's worker writes most of
 * a frame if the match is a plain JSON object, so that the match needs no second task and no second parse.
 */
import { objectText } from '../../../core/json/object-text.js';
import { FrameWriter } from '../../rewrite/frame-writer.js';
import type { FrameFormat } from '../../segment/formats.js';
import type { Frame } from '../../segment/frame.js';
import { integerOf } from '../../segment/record-parts.js';
import { type Row, valuesMember } from '../count/row-text.js';
import { RecordRows } from '../count/row.js';
import { LINE_BYTES_MAX, printedBytesMax } from '../lines/limits.js';
import type { MatchJson } from '../lines/match-json.js';
import type { LineFate, MatchPrinter } from '../output.js';
import type { LineSpec, SelectedForm } from '../plan/spec.js';
import { mayNameSchema, splitDeliveredRecord } from './record-decoder.js';
import { fits, startOf, timeOf } from './record-text.js';

const writer = new FrameWriter();

/** Replaces a match with a record that has the same offset and time, and the `frameTail` as its payload. */
export class SelectedPrinter implements MatchPrinter {
  readonly frame: Frame = writer.frame;
  private readonly spec: LineSpec;
  private readonly format: FrameFormat;
  private readonly json: MatchJson | undefined;

  constructor(spec: LineSpec, format: FrameFormat, json: MatchJson | undefined) {
    this.spec = spec;
    this.format = format;
    this.json = json;
  }

  get bytes(): Uint8Array {
    return writer.out.bytes;
  }

  take(bytes: Uint8Array, frame: Frame, _storedBytes: Uint8Array, stored: Frame): LineFate {
    const { json, format } = this;
    const { offset, frameStart, frameEnd } = frame;
    if (frame !== stored || frameEnd - frameStart > LINE_BYTES_MAX || json?.open(bytes, frame, true) !== true)
      return 'declined';
    if (mayNameSchema(bytes, frame)) return 'declined';
    const found = splitDeliveredRecord({
      offset,
      format,
      hasPayload: true,
      frame: bytes.subarray(frameStart, frameEnd),
    });
    const { fields } = this.spec.print!.rows!;
    const row =
      json.findRow() ??
      new RecordRows(found, { payload: json.text, names: {}, key: undefined }, false).selected(fields);
    const text = frameTail(found, row, this.spec.selected!);
    if (text.length > printedBytesMax(frame)) return 'declined';
    writer.writePlaceholder(bytes, frame, text);
    return 'printed';
  }
}

/** Returns what follows the `frameHead` of a frame. */
export function frameTail(
  { record: { offset, timestamp }, payload }: ReturnType<typeof splitDeliveredRecord>,
  whole: Row,
  { names, valueBytesMax, isText }: SelectedForm,
  isUndecoded: boolean = false,
): string {
  const cut: [name: string, start: string][] = [];
  const row = whole.map((json, at) => {
    if (json === undefined || fits(json, valueBytesMax)) return json;
    cut.push([names[at]!, startOf(json, valueBytesMax)]);
    return undefined;
  });
  const members = {
    offset,
    timestamp: integerOf(timestamp),
    time: timeOf(timestamp),
    payload_bytes: payload?.length,
    is_undecoded: isUndecoded || undefined,
    cut: cut.length > 0 ? Object.fromEntries(cut) : undefined,
  };
  return objectText(members, valuesMember(names, row, isText)).slice(1);
}
