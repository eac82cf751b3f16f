/** What `winnow apply` says about mistakes in a table with `tenants`. */
import { describe, expect, it } from 'vitest';
import { entriesIn } from '../../src/cli/apply/catalog-file.js';
import { Printer } from '../../src/cli/apply/printer.js';
import type { CommandOutput } from '../../src/cli/command-output.js';

function table(tenants: string): string {
  return `[views."orders-{tenant}"]\ntopic = "orders"\ntenant_field = "org.id"\ntenants = ${tenants}`;
}

/** Every tenant gets the same finding, as from a shared sample. */
function printed(hint: string): string[] {
  const lines: string[] = [];
  const entries = entriesIn(table('["1", "2", "7"]'));
  const printer = new Printer({ error: (line: string): void => void lines.push(line) } as CommandOutput, entries);
  for (const heading of entries.keys()) printer.warn(heading, [{ pointer: '', reason: 'no_record_fits', hint }]);
  printer.flush();
  return lines;
}

describe('a table with tenants', () => {
  const wrongType = '`org.id` is a number, but is compared with text. Write `org.id == 1`.';

  it('gets a finding once, also if it quotes one of the tenants', () => {
    expect(printed(wrongType).slice(1)).toEqual(['  For the tenant 1, and likewise for 2, 7.']);
  });

  it("is told which keys to correct, if the finding is about the tenant's field", () => {
    expect(printed(wrongType)[0]).toContain('correct tenant_field or tenants');
    expect(printed('No examined record has the field `totl`.')[0]).not.toContain('tenant_field');
  });

  it('is told of a tenant that it lists twice', () => {
    expect(() => entriesIn(table('["a", "b", "a"]'))).toThrow(/for "a": .* List each tenant once\.$/);
  });
});
