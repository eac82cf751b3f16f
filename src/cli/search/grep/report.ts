/** Reports what `winnow grep` couldn't read in one input, or in one topic of an input that names several. */
import type { Problem } from '../../../core/error-codes.js';
import { brokenOf, causeOf, type NamedFault } from '../../../core/record/fault-advice.js';
import { NO_KEY } from '../../../core/record/verdict.js';
import type { SearchProblem } from '../../../search/query.js';
import type { LeftOut } from '../../../api/page.js';
import { addLeftOut, type Adviser, leftOutLines, schemaText } from '../../faults.js';
import { documentAdvice } from '../../input/inner-list.js';
import { figure, partitionsText } from '../../terminal-text.js';
import type { GrepRun } from './shared.js';
import type { Origin } from './print.js';
import type { GrepMatch } from './search.js';

/** The bad records of one input that get a message each. More would bury the matches. */
const BAD_LISTED_MAX = 20;

const ONLY_SAMPLED = 'Not all records were validated. To see what is wrong with each, give --validate all.';

/** Added to codec advice. `--codec` applies to all topics of a search, so it could lose other topics' matches. */
const ON_ITS_OWN = '(in a search of only this topic)';

/** The fault causes and reasons whose message suggests a `--codec`. */
const NEEDS_CODEC: ReadonlySet<string> = new Set([
  'auto_codec',
  'other_codec',
  'other_format',
  'plain_text',
  'glue',
  'missing_schema',
]);

/** What a search couldn't read, apart from single records. */
type Gap = Exclude<SearchProblem, { reason: string }>;

export class InputReport {
  readonly origin: Origin;
  selected = 0;
  /** True for one of several topics that failed before its first record. A count of 0 would mislead. */
  isUnread = false;
  /** Buffered until `reportGaps`, so that one message names all partitions. */
  readonly gaps: Gap[] = [];
  private readonly run: GrepRun;
  private bad = 0;
  private listed = 0;
  /** True if a malformed record that can't match was validated anyway. With `--fast`, it doesn't count as bad. */
  private hasSampledBroken = false;
  private readonly leftOut: LeftOut = {};
  /** For each reason, the fault that the advice is about. */
  private readonly examples = new Map<string, NamedFault>();
  /** The records whose schemas were not looked up. */
  private withoutSchemaLookup: { readonly first: Extract<GrepMatch, { record: unknown }>; count: number } | undefined;
  /** The partitions for which it has already reported that an open transaction hides records. */
  readonly heldBack = new Set<number>();
  /** Set while the text seems to be of another kind, such as CSV. One message then stands for all its bad lines. */
  otherKind: string | undefined;
  /** The advice to use `--each`, for a line that is too large because it is a document with the records inside. */
  private eachAdvice: string | undefined;
  /** The first bad record, if this is one of several topics. Their bad records don't get a message each. */
  private firstBad: string | undefined;

  constructor(run: GrepRun, origin: Origin) {
    this.run = run;
    this.origin = origin;
  }

  /** Counts what was left out. Returns the lines of advice, which several topics may share. */
  async sumUp(): Promise<string[]> {
    if (this.bad > this.listed && this.otherKind === undefined && this.firstBad === undefined)
      await this.say(`and ${figure(this.bad - this.listed)} more that can't be read`);
    // The advice on a mismatch waits for the hints at the end, which may name the field (`notes.ts`).
    this.run.outcome.hasMismatch ||= 'type_mismatch' in this.leftOut;
    const advise: Adviser = (fault) =>
      fault.reason === 'type_mismatch' ? '' : this.run.advise(this.examples.get(fault.reason) ?? fault);
    const [counts, ...advice] = leftOutLines(this.leftOut, advise);
    if (counts !== undefined)
      await this.say(this.firstBad === undefined ? counts : `${counts}; the first is at ${this.firstBad}`);
    if (this.eachAdvice !== undefined) advice.push(`  ${this.eachAdvice}`);
    if (this.hasSampledBroken) advice.push(`  ${(this.bad === 0 && this.otherKind) || ONLY_SAMPLED}`);
    if (this.withoutSchemaLookup !== undefined) {
      const { count, first } = this.withoutSchemaLookup;
      const where = this.origin.hasPartitions ? ` on partition ${first.partition}` : '';
      advice.push(
        `  For ${figure(count)} of them the schema was not looked up. To start again at the first, run "winnow scan"${where} with --from ${first.record.offset}.`,
      );
    }
    return advice;
  }

  /** Counts records that were left out. With `-v` only keyless ones count, since type mismatches are then printed. */
  leaveOut(leftOut: LeftOut): void {
    this.hasSampledBroken ||= brokenOf(leftOut) > 0;
    if (!this.run.question.isInverted) addLeftOut(this.leftOut, leftOut);
    else if (NO_KEY in leftOut) addLeftOut(this.leftOut, { [NO_KEY]: leftOut[NO_KEY]! });
  }

  async skip(found: GrepMatch, reason: string, explain: () => Promise<NamedFault>): Promise<void> {
    this.bad += 1;
    this.run.status.bad += 1;
    addLeftOut(this.leftOut, { [reason]: 1 });
    if (
      reason === 'too_large' &&
      'line' in found &&
      found.payload !== null &&
      this.bad <= BAD_LISTED_MAX &&
      this.run.options.each === undefined
    )
      this.eachAdvice ??= documentAdvice(found.payload);
    // Trust the guess that this isn't JSON (`otherKind`) only if the very first line is bad.
    if (this.bad === 1 && 'line' in found && found.line > 1) this.otherKind = undefined;
    if (this.otherKind !== undefined) return this.bad === 1 ? this.trouble(this.otherKind) : undefined;
    const { follow = false, strict = false } = this.run.options;
    const isOneOfSeveral = this.origin.topic !== undefined;
    const listedMax = isOneOfSeveral ? 1 : BAD_LISTED_MAX;
    const isListed = this.bad <= listedMax;
    if (this.bad === listedMax + 1 && follow)
      await this.say('more bad records follow; from here on they are only counted');
    if (!isListed && reason === 'malformed' && this.examples.has(reason)) return;
    const fault = await explain();
    // A fault that an option fixes, such as a missing registry, is the same for each record.
    const isRepeat =
      reason === 'malformed' && fault.detail === this.examples.get(reason)?.detail && this.run.advise(fault) !== '';
    if (causeOf(fault) === 'not_looked_up' && 'record' in found)
      (this.withoutSchemaLookup ??= { first: found, count: 0 }).count += 1;
    else if (schemaText(this.examples.get(reason) ?? {}) === '') this.examples.set(reason, fault);
    if (!isListed || isRepeat) return;
    this.listed += 1;
    const text = badRecordText(this.describeLocation(found), fault);
    if (!isOneOfSeveral || follow || strict) return this.trouble(text);
    this.firstBad = NEEDS_CODEC.has(causeOf(fault) ?? reason) ? `${text} ${ON_ITS_OWN}` : text;
    this.run.outcome.hasTrouble = true;
  }

  describeLocation(found: GrepMatch): string {
    if ('line' in found) return `line ${found.line}`;
    return `${this.origin.hasPartitions ? `partition ${found.partition}, ` : ''}offset ${found.record.offset}`;
  }

  /** Prints one message per kind of gap, even after `-m` matches: a gap may have held earlier matches. */
  async reportGaps(): Promise<void> {
    const gaps = this.gaps.splice(0);
    for (const kind of new Set(gaps.map(kindOf))) {
      const alike = gaps.filter((gap) => kindOf(gap) === kind);
      const [first] = alike as [Gap];
      const partitions = alike.flatMap(({ partition }) => partition ?? []);
      const place = partitions.length === 0 ? 'the topic' : partitionsText(partitions);
      const deleted = alike.reduce((sum, gap) => sum + ('deleted' in gap ? gap.deleted : 0), 0);
      const lost = `The broker deleted ${deleted} offsets${this.origin.hasPartitions ? ` of ${place}` : ''}`;
      this.run.outcome.isCutShort = true;
      await this.trouble(
        'problem' in first
          ? `${place} couldn't be read to the end: ${first.problem.detail}`
          : `${lost} before they were read.`,
      );
    }
  }

  async reportUnread(unsure: readonly number[]): Promise<void> {
    if (unsure.length === 0) return;
    const place = this.origin.hasPartitions ? ` in ${partitionsText(unsure)}` : '';
    const advice = this.run.options.readToEnd === false ? 'leave out --no-read-to-end' : 'add --read-to-end';
    this.run.outcome.isCutShort = true;
    await this.trouble(
      `More records from before --until may follow where the search stopped${place}. To be sure, ${advice}.`,
    );
  }

  async noteHeldBack(partitions: readonly number[]): Promise<void> {
    const news = partitions.filter((partition) => !this.heldBack.has(partition));
    if (news.length === 0) return;
    for (const partition of news) this.heldBack.add(partition);
    this.run.outcome.isHeldBack = true;
    if (this.run.options.quiet === true && this.run.status.selected > 0) return;
    await this.say(`an open transaction hides the newest records of ${partitionsText(news)}`);
  }

  /** Prints an error, and makes the exit code 2. With `--strict`, it stops all inputs. */
  async trouble(text: string): Promise<void> {
    const { options, outcome } = this.run;
    outcome.hasTrouble = true;
    outcome.isCutShort ||= options.strict === true;
    if (options.strict === true) this.run.stopAll();
    await this.say(text);
  }

  async say(text: string): Promise<void> {
    if (this.run.options.messages) await this.run.printer.message(`${this.origin.name}: ${text}`);
  }
}

function kindOf(gap: Gap): Problem['code'] | 'deleted' {
  return 'problem' in gap ? gap.problem.code : 'deleted';
}

/** Says where a bad record is and what is wrong with it: `line 3, byte 21: expected , or }`. */
function badRecordText(place: string, fault: NamedFault): string {
  const { reason, detail = reason } = fault;
  const text = `${place}${detail.startsWith('byte ') ? ',' : ':'} ${detail}`;
  return detail.includes(`schema ${fault.schema_id ?? fault.schema_guid}`) ? text : text + schemaText(fault);
}
