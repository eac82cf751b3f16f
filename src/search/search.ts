import { refuse } from '../core/error-codes.js';
import type { Asker } from '../run/run-request.js';
import type { Runner } from '../run/runner.js';
import type { SearchEvent, SearchQuery } from './query.js';

export function search(
  _runner: Runner,
  _query: SearchQuery,
  _asker: Asker,
  _signal: AbortSignal,
): AsyncGenerator<SearchEvent, void, void> {
  return refuse('unsupported', 'Searching is not built yet.');
}
