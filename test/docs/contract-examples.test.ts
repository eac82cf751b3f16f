/** A contract shows its rules. test/integration/docs/commands.long.test.ts runs the shell blocks. */
import { expect, it } from 'vitest';
import { CONTRACTS, read } from './pages.js';

/** A command with its output, as `#>` lines or as a `text` block. */
const COMMAND_WITH_OUTPUT = /^#> |^```\n+```text$/m;
/** A paragraph such as "For example, a scan that stops after offset 7 …". */
const EXAMPLE_WITH_NUMBERS = /For example\b.*\d/;

it.each(CONTRACTS)('each section of %s has a request with its reply, or an example with numbers', (page) => {
  const sections = read(page).split(/^## /m).slice(1);
  const without = sections.filter((text) => !COMMAND_WITH_OUTPUT.test(text) && !EXAMPLE_WITH_NUMBERS.test(text));
  expect(sections).not.toEqual([]);
  expect(without.map((text) => text.split('\n')[0])).toEqual([]);
});
