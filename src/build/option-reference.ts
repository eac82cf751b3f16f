/** Derives the table of filter options in the docs from their declarations. */
import type { OptionValue } from '../core/options/declaration.js';
import { FILTER_OPTION_LIST } from '../core/options/filter-options.js';
import { code, codeList, table } from './markdown.js';

/** The whole table in Markdown. */
export function optionTable(): string {
  const rows = FILTER_OPTION_LIST.map(({ name, flag, value, about, default: byDefault }) => [
    code(name),
    code(flag),
    valuesText(value),
    typeof byDefault === 'string' && byDefault !== '' ? `${about}; default: ${byDefault}` : about,
  ]);
  return table(['Option', 'Flag', 'Values', 'Says'], rows);
}

function valuesText(value: OptionValue): string {
  switch (value.kind) {
    case 'switch':
      return codeList(['true', 'false']);
    case 'word':
      return codeList(value.flagWords ?? value.words);
    case 'integer':
      return 'a number';
    case 'integers':
      return 'a list of numbers';
    case 'paths':
      return 'a list of paths; only for a view';
    case 'text':
      return `${value.placeholder === 'view' ? 'a name' : 'a string'}; only for a view`;
    case 'jsonSchema':
      return 'a JSON Schema';
  }
}
