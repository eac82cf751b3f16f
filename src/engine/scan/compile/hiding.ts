/**
 * Validates a filter's field lists (`keep`, `hide` and `hash`), and builds the rewriter that removes or hashes fields
 * in the delivered records (docs/contract/hidden-fields.md).
 */
import { randomBytes } from 'node:crypto';
import type { CodecName } from '../../../core/codecs.js';
import { refuse } from '../../../core/error-codes.js';
import type { Kernel } from '../../../core/kernel.js';
import { HASH_CONTEXT_LENGTH_MAX, HASH_SECRET_BYTES_MIN } from '../../../core/limits/rewrite-limits.js';
import { FIELD_LIST_NAMES, hidesFields } from '../../../core/options/filter-options.js';
import { secretOption, secretProblem } from '../../../core/options/secret-mark.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { OPTION_FIELD } from '../../filter/dialect/compiled-filter.js';
import type { EvaluationLimits, LoweredFilter } from '../../filter/ir.js';
import type { RecordRules } from '../../rewrite/field-rule.js';
import { Hasher } from '../../rewrite/hash.js';
import { RecordRewriter } from '../../rewrite/record-rewriter.js';
import type { FilterTextSpec } from '../plan/spec.js';
import type { HashSecrets } from '../task.js';
import { pathsOf, type RecordPath, refuseList, rulesOf } from '../plan/field-lists.js';
import type { SeenSchemas } from './schema-cache.js';

export const REWRITTEN_CODECS: readonly CodecName[] = ['auto', 'json', 'avro', 'protobuf'];

const SETTING = 'views.hash_secret (WINNOW_VIEWS_HASH_SECRET)';

/** A lone surrogate can't be encoded as UTF-8, so two `hash_context` values with one could give the same hashes. */
const UNFIT_FOR_CONTEXT = /[\p{Control}\p{Surrogate}]/u;

/** Limits of a worker's cache of parsed field lists: its entries, and their total paths (about 1 KB each). */
const LISTS_CACHED_MAX = 64;
const PATHS_CACHED_MAX = 8192;

export interface ParsedLists {
  readonly paths: readonly RecordPath[];
  readonly rules: RecordRules;
}

export class Hiding {
  private readonly lists = new RecentlyUsed<ParsedLists>(LISTS_CACHED_MAX, PATHS_CACHED_MAX);
  private readonly secrets: HashSecrets;
  private readonly kernel: Kernel | undefined;
  private readonly limits: EvaluationLimits;

  constructor(
    limits: EvaluationLimits,
    kernel: Kernel | undefined,
    secrets: HashSecrets = { forPreviews: randomBytes(HASH_SECRET_BYTES_MIN) },
  ) {
    this.limits = limits;
    this.kernel = kernel;
    this.secrets = secrets;
  }

  /** Throws if the field lists are invalid, conflict with the filter's other options, or need a missing secret. */
  check(filter: FilterTextSpec, lowered: LoweredFilter): void {
    checkContext(filter);
    if (!hidesFields(filter)) return;
    const { paths, rules } = this.listsOf(filter);
    const { list } = paths[0]!;
    const { codec, readerSchema } = lowered;
    const passing = passProblem(filter, lowered);
    if (passing !== undefined) refuseList(list, passing);
    if (readerSchema !== undefined)
      refuseList(
        list,
        "can't go with `reader_schema`, because its paths name the writer's fields. Remove one of them.",
      );
    if (rules.payload.action !== 'keep' && !REWRITTEN_CODECS.includes(codec)) {
      const inner = paths.find(({ part, steps }) => part === 'payload' && steps.length > 0);
      const limit = `with the codec ${codec}. Only payloads of JSON, Avro and Protobuf can be rewritten.`;
      if (inner !== undefined) refuseList(inner.list, `can't take the path \`${inner.text}\` ${limit}`);
      refuseList('keep', `must list \`payload\` ${limit}`);
    }
    if (hashes(filter) && this.secrets.ofViews === undefined)
      refuseList(
        'hash',
        `needs a secret of at least ${HASH_SECRET_BYTES_MIN} bytes, and the service has none. Make one with "openssl rand -hex 32", put it in ${SETTING}, and restart the service.`,
      );
  }

  /** Throws `conflict` if a view was saved with another hash secret, since its consumers would get other hashes. */
  checkSecret(filter: FilterTextSpec): void {
    const { savedOptions, pointer } = filter;
    const problem = savedOptions && hashes(filter) ? secretProblem(savedOptions, this.secrets.ofViews) : undefined;
    if (problem !== undefined) refuse('conflict', problem, { field: pointer });
  }

  /** Returns the item that identifies the hash secret in the filter's saved options, if any. Call `check` first. */
  secretOptions(filter: FilterTextSpec): unknown[] {
    return hashes(filter) ? [secretOption(this.secrets.ofViews!)] : [];
  }

  /** Returns undefined if the filter has no field lists. Call `check` first. */
  rewriterOf(filter: FilterTextSpec, lowered: LoweredFilter, finder: SeenSchemas): RecordRewriter | undefined {
    if (!hidesFields(filter)) return undefined;
    const { ofViews, forPreviews } = this.secrets;
    const hasher = new Hasher(filter.isOfView === true && hashes(filter) ? ofViews! : forPreviews, filter.hashContext);
    return new RecordRewriter({
      rules: this.listsOf(filter).rules,
      filter: lowered,
      finder,
      limits: this.limits,
      kernel: this.kernel,
      hasher,
    });
  }

  /**
   * Parses the field lists, with a cache so that views with equal lists share the result. Without sharing, a thousand
   * tenants that each keep 200 columns would take half the heap.
   */
  listsOf(filter: FilterTextSpec): ParsedLists {
    const key = JSON.stringify(FIELD_LIST_NAMES.map((name) => filter[name]));
    let parsed = this.lists.get(key);
    if (parsed === undefined) {
      const paths = pathsOf(filter);
      this.lists.set(key, (parsed = { paths, rules: rulesOf(paths) }), paths.length);
    }
    return parsed;
  }
}

/**
 * A view that rewrites records can't have the policy `pass`, which delivers unreadable records. If a policy is `pass`,
 * returns the error message without its subject: the caller puts the option's name in front.
 */
export function passProblem(filter: FilterTextSpec, lowered: LoweredFilter): string | undefined {
  const { faultPolicy, foreignPolicy, mismatchPolicy } = lowered;
  const policies = { fault_policy: faultPolicy, foreign_policy: foreignPolicy, mismatch_policy: mismatchPolicy };
  const [passing] = Object.entries(policies).find(([, policy]) => policy === 'pass') ?? [];
  if (passing === undefined || filter.passesToReport === true) return undefined;
  const other = passing === 'fault_policy' ? '"stop" or "drop"' : '"reject"';
  return `can't go with the ${passing} "pass", which delivers records that can't be read. Use ${other}.`;
}

function checkContext(filter: FilterTextSpec): void {
  const { hashContext = '' } = filter;
  if (hashContext === '') return;
  if (!hashes(filter)) refuseContext('does nothing without `hash`. List the fields to hash, or leave the context out.');
  const { length } = [...hashContext];
  if (length > HASH_CONTEXT_LENGTH_MAX)
    refuseContext(`has ${length} characters, but the limit is ${HASH_CONTEXT_LENGTH_MAX}. Shorten it.`);
  if (UNFIT_FOR_CONTEXT.test(hashContext))
    refuseContext('has a control character, such as a line break, or half of a surrogate pair. Remove it.');
}

function refuseContext(problem: string): never {
  refuse('invalid_request', `\`hash_context\` ${problem}`, { field: `${OPTION_FIELD}hash_context` });
}

function hashes({ hash = [] }: FilterTextSpec): boolean {
  return hash.length > 0;
}
