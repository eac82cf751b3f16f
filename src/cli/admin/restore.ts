/** `winnow catalog restore`. It pauses the views that may show more (docs/contract/catalog.md "Restores"). */
import { resolve } from 'node:path';
import { restoreCatalog, viewsOfCatalog } from '../../server/catalog/backup.js';
import type { CatalogLocation } from '../../server/catalog/open-catalog.js';
import type { SavedView } from '../../server/catalog/views/saved-views.js';
import type { Config } from '../../config/load.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { rustRegexEngine } from '../../engine/filter/text/rust-regex.js';
import { loadModules } from '../../server/pool/modules.js';
import { findingAt } from '../../api/findings.js';
import { STANDARD_OUTPUT } from '../command-output.js';
import { figure } from '../terminal-text.js';
import { printWarnings } from '../warnings.js';
import { type ConfigArguments, readConfig } from './config-options.js';
import { findWiderViews } from './restore-findings.js';

export interface RestoreArguments extends ConfigArguments {
  readonly replaces?: string;
  readonly widen?: true;
  readonly pause?: true;
  readonly strict?: true;
}

export async function restore(
  place: CatalogLocation,
  file: string,
  options: RestoreArguments,
  config: Config,
): Promise<void> {
  let paused: SavedView[] = [];
  const rows = await restoreCatalog(
    place,
    file,
    async (views) => (paused = await viewsToPause(views, options, config)),
  );
  STANDARD_OUTPUT.out(`${figure(rows)} rows restored from ${file}`);
  if (paused.length === 0) return;
  STANDARD_OUTPUT.out(`paused: ${paused.map(({ name }) => name).join(', ')}`);
  STANDARD_OUTPUT.out(
    'Start the service, correct each view, and then run "winnow view resume NAME --widen". If their readers may get ' +
      'all that the backup shows, restore into another new catalog with --widen instead.',
  );
}

/** Prints each view that may show more, and returns those views unless `--widen` allows them. */
async function viewsToPause(
  views: readonly SavedView[],
  options: RestoreArguments,
  config: Config,
): Promise<SavedView[]> {
  if (views.length === 0) return [];
  const replaced = await replacedViews(options, config);
  const modules = await loadModules('walker');
  // Assume that schemas exist: the service may have a registry or schema folder that this command doesn't know of.
  const wider = findWiderViews(views, replaced, { regex: rustRegexEngine(() => modules.regex), hasSchemas: true });
  const level = options.widen ? 'note' : 'mistake';
  printWarnings(
    STANDARD_OUTPUT,
    wider.map(({ text }) => findingAt(level, 'shows_more', text)),
  );
  if (wider.length === 0 || (options.widen && !options.pause)) return [];
  if (replaced === undefined) STANDARD_OUTPUT.error('If the old catalog can still be read, name it with --replaces.');
  if (options.strict && !options.pause)
    refuse('conflict', 'Nothing was changed, because a view may show more. To restore it paused, leave out --strict.');
  return wider.map(({ view }) => view);
}

/**
 * Reads the views of the old catalog, since a restore always writes a new one. The old catalog is at `--replaces`, or
 * else it is the configured catalog if `--catalog` names a different one. Returns undefined if there is none.
 */
async function replacedViews(options: RestoreArguments, { catalog: target }: Config): Promise<SavedView[] | undefined> {
  const { replaces, catalog, ...others } = options;
  if (replaces !== undefined) {
    const place = replaces.includes('://') ? { file: '', url: replaces } : { file: resolve(replaces), url: '' };
    return viewsOfCatalog(place).catch((thrown: unknown) => {
      if (!(thrown instanceof Refusal)) throw thrown;
      return refuse(thrown.problem.code, `The catalog of --replaces can't be read. ${thrown.problem.detail}`);
    });
  }
  if (catalog === undefined) return undefined;
  try {
    const { file, url } = (await readConfig(others)).catalog;
    return (file || url) === '' || (file === target.file && url === target.url)
      ? undefined
      : await viewsOfCatalog({ file, url });
  } catch (thrown) {
    // Go on without the old catalog: its loss or damage is the usual reason for a restore.
    if (thrown instanceof Refusal) return undefined;
    throw thrown;
  }
}
