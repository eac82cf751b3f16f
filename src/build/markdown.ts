/** Writes the parts of the docs that are derived from the source. */

/** Returns a table that ends with a line end. A bar in a cell is escaped, also inside a code span. */
export function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', String.raw`\|`)).join(' | ')} |\n`;
  return `${line(header)}|${'---|'.repeat(header.length)}\n${rows.map(line).join('')}`;
}

export function code(text: string): string {
  return `\`${text}\``;
}

export function codeList(texts: readonly string[]): string {
  return texts.map(code).join(', ');
}

/** Returns the page with `texts`, in order, between each pair of the lines `<!-- generated -->` and `<!-- end -->`. */
export function withGenerated(page: string, ...texts: readonly string[]): string {
  const places = /(?<=^<!-- generated -->\n)[\s\S]*?(?=^<!-- end -->$)/gm;
  if (page.match(places)?.length !== texts.length) {
    throw new Error(`The page must have ${texts.length} of each of the lines <!-- generated --> and <!-- end -->.`);
  }
  let next = 0;
  return page.replace(places, () => `\n${texts[next++]!}\n`);
}
