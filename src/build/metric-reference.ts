/** Derives the table of metrics in the docs from their declarations. */
import { type MetricRow, METRICS, viewMetric } from '../server/metrics/table.js';
import { code, codeList, table } from './markdown.js';

/** Longer lists of a label's values, such as all error codes, have tables of their own in the docs. */
const LISTED_VALUES_MAX = 5;

/** A view's metric shares the row of the group's metric that it is derived from. */
export function metricTable(): string {
  const ofViews = new Set<string | undefined>(Object.keys(METRICS).map(viewMetric));
  const rows = Object.entries<MetricRow>(METRICS)
    .filter(([name]) => !ofViews.has(name))
    .map(([name, { kind, help, labels }]) => {
      const series = Object.keys(labels).length === 0 ? name : `${name}{${Object.keys(labels).join()}}`;
      const names = [series, viewMetric(name)].filter((one) => one !== undefined);
      return [codeList(names), kind, [help, ...valuesOf(labels)].join('. ')];
    });
  return table(['Metric', 'Kind', 'Meaning'], rows);
}

/** A label with fewer than two declared values gets its values at run time. */
function valuesOf(labels: MetricRow['labels']): string[] {
  return Object.entries(labels)
    .filter(([, values]) => values.length >= 2 && values.length <= LISTED_VALUES_MAX)
    .map(([label, values]) => `${code(label)}: ${values.join(', ')}`);
}
