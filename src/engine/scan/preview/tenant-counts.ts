/** Counts a preview's matches by tenant, so that one sample can serve the checks of all tenants' views. */
import { plainOf, unwrapped } from '../../codec/value.js';
import { Fault } from '../../../core/record/verdict.js';
import { SampledRecord } from '../../filter/advice/hints.js';
import { EXPRESSIONS } from '../../filter/dialect/dialects.js';
import type { RecordValues } from '../../filter/reference/record-values.js';
import { isNumber } from '../../filter/term-values.js';
import type { ExpressionLeaf } from '../../filter/term.js';
import type { RegexEngine } from '../../filter/text/regex.js';
import { byName } from '../../filter/typed-values.js';
import { TENANT_LENGTH_MAX, type TenantMatches } from '../../../api/tenant-sample.js';

export class TenantCounter {
  readonly matches: TenantMatches;
  private readonly field: ExpressionLeaf;
  private readonly regex: RegexEngine;

  constructor(field: string, regex: RegexEngine, matches: TenantMatches = new Map()) {
    this.field = EXPRESSIONS.tenancy!.leafOf(field, regex);
    this.regex = regex;
    this.matches = matches;
  }

  add(reading: RecordValues, partition: number, isMatch: boolean): void {
    for (const tenant of new Set(this.tenantsOf(reading))) {
      if (!this.matches.has(tenant)) this.matches.set(tenant, []);
      if (isMatch) this.matches.get(tenant)!.push(partition);
    }
  }

  /** Returns the values of the record's tenant field. An enum yields both its name and its number. */
  private tenantsOf(reading: RecordValues): string[] {
    try {
      return new SampledRecord(reading, this.regex, { mayQuote: false, hasLines: false })
        .valuesOf(this.field)
        .flatMap((value) => [byName(value), plainOf(unwrapped(value))])
        .filter((value) => isNumber(value) || (typeof value === 'string' && value.length <= TENANT_LENGTH_MAX))
        .map(String);
    } catch (thrown) {
      // The preview itself counts a record that can't be read.
      if (thrown instanceof Fault) return [];
      throw thrown;
    }
  }
}
