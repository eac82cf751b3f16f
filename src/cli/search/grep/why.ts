/** Keeps the first records of a search, for the hints at its end (docs/guides/search-a-topic.md "Hints"). */
import { isUtf8 } from 'node:buffer';
import { decodeJson } from '../../../engine/codec/json/decode.js';
import { childOf, type Value } from '../../../engine/codec/value.js';
import { asRefusal } from '../../../core/error-codes.js';
import { isPlainText } from '../../../core/record/compression.js';
import { SELECTED, verdictOf } from '../../../core/record/verdict.js';
import { shellWord } from '../../../core/shell-word.js';
import { despiteMatches, type HintLine, Hints, type Suspect } from '../../../engine/filter/advice/hints.js';
import {
  selectHints,
  showsNoMistake,
  SAMPLE_BYTES_MAX,
  SAMPLE_RECORDS_MAX,
  suspectsOfFilter,
} from '../../../engine/scan/hints/rules.js';
import { EXPRESSIONS } from '../../../engine/filter/dialect/dialects.js';
import { Evaluator } from '../../../engine/filter/reference/evaluate.js';
import type { RecordValues } from '../../../engine/filter/reference/record-values.js';
import { SoughtText } from '../../../engine/filter/text/sought-text.js';
import { readableJson } from '../../../engine/filter/typed-values.js';
import { eachAdvice, innerListOf } from '../../input/inner-list.js';
import type { GrepMatch } from './search.js';
import { isTooLarge, type Payloads } from '../payloads.js';

/** The CPU time limit for one pass over the sample. Ordinary records take at most a third of it. */
const HINT_CPU_MS_MAX = 1000;

export function suspectsIn({ dialect, filter, regex }: Payloads): readonly Suspect[] {
  return suspectsOfFilter(dialect, filter, regex);
}

export class WhySample {
  readonly records: GrepMatch[] = [];
  /** Set by a hint that says that payloads weren't decoded, and so may hide a match. */
  hasUndecoded = false;
  private bytes = 0;

  get isFull(): boolean {
    return this.records.length >= SAMPLE_RECORDS_MAX || this.bytes >= SAMPLE_BYTES_MAX;
  }

  add(found: GrepMatch): void {
    if (this.isFull) return;
    this.records.push({ ...found, payload: found.payload && Buffer.from(found.payload) });
    this.bytes += found.payload?.length ?? 0;
  }

  /** Adds records until the sample is full. Bad records are skipped. */
  async fill(records: Iterable<GrepMatch> | AsyncIterable<GrepMatch>): Promise<void> {
    for await (const found of records) {
      if (found.fault === undefined) this.add(found);
      if (this.isFull) break;
    }
  }

  /**
   * Decodes the records for a hint. A small record can be huge once decoded, so this stops at one that is too large to
   * show, or when the CPU time is used up. It then truncates `records`, so that hints count only decoded records.
   */
  async *readings(
    payloads: Payloads,
    isWanted: (found: GrepMatch) => boolean = () => true,
  ): AsyncGenerator<{ found: GrepMatch; reading: RecordValues }, void, void> {
    const { records } = this;
    const endsAtMs = cpuMs() + HINT_CPU_MS_MAX;
    for (const [at, found] of records.entries()) {
      if (!isWanted(found)) continue;
      const reading = cpuMs() < endsAtMs ? await readingIfSmall(found, payloads) : undefined;
      if (reading === undefined) return void records.splice(at);
      yield { found, reading };
    }
  }

  /** For a `-F` that found nothing: suggests `--codec text` if the text may be in raw JSON, such as `"a":1`. */
  storedTextHint({ sources: [source], filter }: Payloads, examined: number, hidesFields: boolean): string | undefined {
    if (source?.from !== 'search' || filter.codec === 'text') return undefined;
    const sought = SoughtText.of(source);
    const mayBeLater = this.records.length < examined && source.texts.some((text) => /["\\]/.test(text));
    if (mayBeLater || this.records.some(({ payload }) => payload !== null && sought.isIn(payload)))
      return `-F skips names, quotes, escapes and bytes. To search the stored text, add --codec text${hidesFields ? ' and hide no fields' : ''}.`;
    // Kibana's `level:ERROR`, or logfmt's `level=ERROR`.
    const [, name, value] = /^([\w@-]+)\s*[:=]\s*([\w.-]+)$/.exec(source.texts[0]!) ?? [];
    if (name === undefined || !this.records.some(({ payload }) => payload?.includes(`"${name}"`))) return undefined;
    const { fieldText, literalText } = EXPRESSIONS.writing!;
    const test = `string(${fieldText([name])}) == ${literalText(value!)}`;
    return `-F looks within each value. To test the field, search for ${shellWord(test)} without -F or -i.`;
  }

  /** For a `-F` that found nothing. Offers `-i` if that finds one of the records. */
  async letterCaseHint(payloads: Payloads): Promise<string | undefined> {
    const [source] = payloads.sources;
    if (source?.from !== 'search' || source.ignoresCase) return undefined;
    const anyCase = { ...source, ignoresCase: true };
    const sought = SoughtText.of(anyCase);
    // A record in which only a field's name has the text passes this test too, so each is then searched in full.
    const mayHaveIt = ({ payload }: GrepMatch): boolean => payload !== null && sought.isIn(payload);
    for await (const { reading } of this.readings(payloads, mayHaveIt)) {
      const found = reading.findInput(anyCase);
      if ('subject' in found && found.subject === true) return 'a record has this text in other letter case; add -i';
    }
    return undefined;
  }

  /** For a `-F` of a text beyond ASCII that found nothing: warns of payloads in another encoding. */
  async undecodedHint(payloads: Payloads): Promise<string | undefined> {
    for await (const { found, reading } of this.readings(payloads, isBinary)) {
      const { decoded, compression } = reading;
      if (decoded?.ok !== false || compression !== undefined || isUtf8(found.payload!)) continue;
      this.hasUndecoded = true;
      return "some payloads aren't UTF-8, and may be in Windows-1252. Only ASCII is found there.";
    }
    return undefined;
  }

  /**
   * Suggests `--each` if `notes` report a missing field, and either the first record consists mostly of a list, or a
   * note has found the field in that list.
   */
  eachHint(notes: readonly HintLine[], expression: string): string | undefined {
    const [first] = this.records;
    const missing = notes.filter(({ kind }) => kind === 'missing');
    const list = missing.length > 0 && first?.payload && 'line' in first ? innerListOf(first.payload) : undefined;
    if (list === undefined) return undefined;
    const field = EXPRESSIONS.writing!.fieldText(list.keys);
    // With `--each`, an expression that goes into the list would find nothing.
    if (expression.includes(`${field}.`) || expression.includes(`${field}[`)) return undefined;
    const isFoundThere = missing.some(({ fix }) => fix?.startsWith(`${field}.exists(`));
    return list.isMost || isFoundThere ? eachAdvice(list) : undefined;
  }

  /** For a search that selected nothing. Suggests `--each` if the first record is mostly a list with a match in it. */
  async innerMatchHint(payloads: Payloads): Promise<string | undefined> {
    const [first] = this.records;
    if (!first?.payload || !('line' in first)) return undefined;
    const list = innerListOf(first.payload);
    if (list?.isMost !== true) return undefined;
    const { decoded } = await payloads.readingOf(first);
    const elements = decoded?.ok
      ? list.keys.reduce<Value | undefined>((value, key) => childOf(value, key), decoded.value)
      : undefined;
    if (!Array.isArray(elements)) return undefined;
    const { filter, regex, limits } = payloads;
    const evaluator = new Evaluator(filter, decodeJson, regex);
    const endsAtMs = cpuMs() + HINT_CPU_MS_MAX;
    const hasMatch = elements.slice(0, SAMPLE_RECORDS_MAX).some((element) => {
      if (cpuMs() >= endsAtMs) return false;
      const record = { payload: Buffer.from(readableJson(element)), headers: () => new Map() };
      return verdictOf(evaluator.evaluate(record, limits)) === SELECTED;
    });
    return hasMatch ? eachAdvice(list) : undefined;
  }

  /** Returns the hints. After matches, only those on a mistake that may have selected wrong records. */
  async hints(payloads: Payloads, examined: number, hasSelected: boolean): Promise<HintLine[]> {
    const { records } = this;
    const needsAll = ({ root }: Suspect): boolean =>
      !hasSelected || (root !== undefined && records.some(({ payload }) => payload?.includes(root)));
    const all = suspectsIn(payloads);
    const suspects = all.map((one) => (needsAll(one) ? one : despiteMatches(one)));
    const hasLines = records.every((found) => 'line' in found && !('schemas' in found));
    const hints = new Hints(suspects, payloads.regex, undefined, { hasLines });
    const isThorough = suspects.some((one) => all.includes(one));
    let bytes = 0;
    const isWanted = (): boolean => !(isThorough ? hints.isCleared : showsNoMistake(hints, bytes, hasSelected));
    const testsKey = !hasSelected && payloads.sources.some((one) => one.from === 'record' && one.field === 'key');
    for await (const { found, reading } of this.readings(payloads, isWanted)) {
      // This fetches the key's schema, so that a fix can name its fields.
      if (testsKey) await payloads.decodedKey(found).catch(asRefusal);
      hints.add(reading);
      bytes += found.payload?.length ?? 0;
    }
    return selectHints(hints, records.length < examined ? records.length : 'all', hasSelected);
  }
}

/** Always false for a line of a text file, whose encoding `EncodingWatch` has already checked. */
function isBinary(found: GrepMatch): boolean {
  return !('line' in found) && found.payload !== null && !isPlainText(found.payload, 0, found.payload.length);
}

/** Returns undefined if the record is too large to show. A hint may read all its names and texts. */
async function readingIfSmall(found: GrepMatch, payloads: Payloads): Promise<RecordValues | undefined> {
  try {
    const reading = await payloads.readingOf(found);
    const { writer, decoded } = reading.datum ?? {};
    // Check the decoded size only with a schema, whose field names and defaults can make it far exceed the payload.
    if (writer !== undefined && decoded?.ok === true) readableJson(decoded.value);
    return reading;
  } catch (thrown) {
    if (isTooLarge(thrown)) return undefined;
    throw thrown;
  }
}

/** The process's CPU time. Unlike wall time, it doesn't count a busy machine or the wait for a registry. */
function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
