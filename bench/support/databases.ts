/** Writes one condition for Winnow, and as SQL for DuckDB and ClickHouse. The databases are told the field's type. */

/** For example `['before.mode', '==', 'safe']`. The text must not contain a quote. */
export type Condition =
  | readonly [path: string, operator: '==' | 'contains', text: string]
  | readonly [path: string, operator: '<', bound: number];

export function formatExpression([path, operator, value]: Condition): string {
  const literal = JSON.stringify(value);
  return operator === 'contains' ? `${path}.contains(${literal})` : `${path} ${operator} ${literal}`;
}

export function duckdbCount(file: string, condition: Condition): string {
  const [column, type] = describeColumn(condition, 'VARCHAR', 'DOUBLE', 'STRUCT');
  const options = `format = 'newline_delimited', records = true, columns = {${column}: '${type}'}`;
  return `SELECT count(*) FROM read_json('${file}', ${options}) WHERE ${formatCondition(condition)}`;
}

export function clickhouseCount(file: string, condition: Condition): string {
  const column = describeColumn(condition, 'String', 'Float64', 'Tuple').join(' ');
  return `SELECT count(*) FROM file('${file}', JSONEachRow, '${column}') WHERE ${formatCondition(condition)}`;
}

/** Returns the name and the type of the top-level column, such as `before` and `STRUCT(mode VARCHAR)`. */
function describeColumn([path, operator]: Condition, text: string, number: string, struct: string): [string, string] {
  const [column, ...members] = path.split('.');
  return [column!, members.reduceRight((type, name) => `${struct}(${name} ${type})`, operator === '<' ? number : text)];
}

function formatCondition([path, operator, value]: Condition): string {
  if (operator === '<') return `${path} < ${value}`;
  return operator === '==' ? `${path} = '${value}'` : `${path} LIKE '%${value}%'`;
}
