/**
 * Prints the progress, findings and diff of `winnow apply`. Output that is the same for several tenants of one TOML
 * table is printed once, with the first tenant's names, so that the commands in it can be run unchanged.
 */
import { tomlValue } from '../../config/toml.js';
import type { Warning } from '../../api/warnings.js';
import type { CommandOutput } from '../command-output.js';
import { figure, shown } from '../terminal-text.js';
import { warningLines } from '../warnings.js';
import { linesOf } from './catalog-file.js';
import { type ApplyEntry, type ApplyStep, headingOf } from './entry.js';
import { tenantFilterOf } from './tenants.js';

/** Progress is printed at most once in this many entries. A longer silence looks like a hang, also in a CI log. */
const ENTRIES_PER_LINE = 25;

/** The most progress lines per stage, so that the findings don't scroll away. */
const PROGRESS_LINES_MAX = 10;

/** A finding names this many tenants, which fill about two lines. */
const TENANTS_NAMED_MAX = 10;

/** Matches a word that may be a view's name, without the `[views.` of a heading or the final dot of a sentence. */
const WORD = /\[views\.|[\w.-]*[\w-]/g;

/** Added to the service's hint to fix the filter, because the tenant's condition isn't written in the file's filter. */
const CORRECT_THE_TABLE =
  'In this table, correct tenant_field or tenants instead of the filter. There, "7" is a string and 7 is a number.';

/** Call it before each of the `total` entries of a stage. */
export function printProgress(
  output: CommandOutput,
  stage: 'Checking' | 'Changing',
  done: number,
  total: number,
): void {
  const perLine = Math.max(ENTRIES_PER_LINE, Math.ceil(total / PROGRESS_LINES_MAX));
  if (total <= perLine || done % perLine !== 0) return;
  const state = stage === 'Changing' ? '' : ' Nothing is changed yet.';
  output.error(`winnow apply: ${stage} ${figure(done + 1)} of ${figure(total)}.${state}`);
}

export function actionOf({ action, before, after }: ApplyStep): string {
  return action ?? (before === undefined ? 'create' : after === undefined ? 'delete' : 'change');
}

function withTableAdvice(warning: Warning, entry: ApplyEntry | undefined): Warning {
  const field = entry?.tenant && warning.reason === 'no_record_fits' ? tenantFilterOf(entry)?.field : undefined;
  if (field === undefined || !warning.hint.includes(`\`${field}\``)) return warning;
  return { ...warning, hint: `${warning.hint} ${CORRECT_THE_TABLE}` };
}

export class Printer {
  readonly #output: CommandOutput;
  readonly #entries: ReadonlyMap<string, ApplyEntry>;
  /** The line to print for a finding, by the key from `#dedupKey`. */
  readonly #lines = new Map<string, string>();
  /** The tenants of each buffered line. A finding from the shared sample has the same text for all tenants. */
  readonly #findings = new Map<string, Set<string>>();
  /** The heading under which a diff was first printed, by the key from `#dedupKey`. */
  readonly #differences = new Map<string, string>();

  /** `entries` are those of the catalog and the file, by heading. */
  constructor(output: CommandOutput, entries: ReadonlyMap<string, ApplyEntry>) {
    this.#output = output;
    this.#entries = entries;
  }

  /** Prints warnings. Those about tenants' views are buffered until {@link flush}. */
  warn(heading: string, warnings: readonly Warning[] = []): void {
    const entry = this.#entries.get(heading);
    const tenant = entry?.tenant;
    for (const text of warnings.flatMap((one) => warningLines(withTableAdvice(one, entry), undefined))) {
      if (tenant === undefined) {
        this.#output.error(`${heading} ${text}`);
        continue;
      }
      const key = this.#dedupKey(heading, text);
      const line = this.#lines.getOrInsertComputed(key, () => `${headingOf('views', tenant.pattern)} ${text}`);
      this.#findings.getOrInsertComputed(line, () => new Set()).add(String(tenant.value));
    }
  }

  flush(): void {
    for (const [line, tenants] of this.#findings) {
      const [first, ...others] = [...tenants].slice(0, TENANTS_NAMED_MAX);
      const more = tenants.size > TENANTS_NAMED_MAX ? ` and ${figure(tenants.size - TENANTS_NAMED_MAX)} more` : '';
      const alike = others.length > 0 ? `, and likewise for ${others.join(', ')}${more}` : '';
      this.#output.error(line);
      this.#output.error(`  For the tenant ${first}${alike}.`);
    }
    this.#lines.clear();
    this.#findings.clear();
  }

  /** `advice` is printed for each entry, because its commands differ. */
  difference(step: ApplyStep, note: string | undefined, advice: readonly string[] = []): void {
    const { heading } = step;
    const [before, after] = step.action ? [[], []] : [linesOf(step.before), linesOf(step.after)];
    const lines = [
      ...before.filter((line) => !after.includes(line)).map((line) => `\n  - ${line}`),
      ...after.map((line) => `\n  ${before.includes(line) ? ' ' : '+'} ${line}`),
      ...(note === undefined ? [] : [`\n  ! ${shown(note)}`]),
    ].join('');
    const key = this.#dedupKey(heading, lines);
    const first = this.#differences.get(key);
    if (first === undefined) this.#differences.set(key, heading);
    this.#output.out(`${actionOf(step)} ${heading}${first === undefined ? lines : `: like ${first}`}`);
    for (const line of advice) this.#output.out(`  ${line}`);
  }

  /** Returns a key that is equal for texts of one table that differ only in the tenant and its views' names. */
  #dedupKey(heading: string, text: string): string {
    const { names, tenant, description, lists } = this.#entries.get(heading) ?? {};
    if (tenant === undefined) return heading + text;
    const quoted = [String(tenant.value), description, lists?.hash_context].filter(Boolean).map(tomlValue);
    const unquoted = [...quoted, `== ${tenant.value}`].reduce((rest, own) => rest.replaceAll(own, '\0'), text);
    const unnamed = unquoted.replaceAll(WORD, (word) => {
      if (word === names![0]) return '\0';
      return this.#entries.has(headingOf('views', word)) ? word.replaceAll(String(tenant.value), '\0') : word;
    });
    return tenant.pattern + unnamed;
  }
}
