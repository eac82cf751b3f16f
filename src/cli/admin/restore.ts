/** `winnow catalog restore`. It first says which views would expose more data (docs/contract/catalog.md "Restores"). */
import { resolve } from 'node:path';
import { restoreCatalog, viewsOfCatalog } from '../../server/catalog/backup.js';
import type { CatalogLocation } from '../../server/catalog/open-catalog.js';
import type { SavedView } from '../../server/catalog/views/saved-views.js';
import type { Config } from '../../config/load.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { rustRegexEngine } from '../../engine/filter/text/rust-regex.js';
import { loadModules } from '../../server/pool/modules.js';
import type { Finding } from '../../api/filter-request.js';
import { findingAt, note } from '../../api/findings.js';
import { type CheckArguments, decide } from '../check/check-first.js';
import { keyboardFor } from '../check/question.js';
import { STANDARD_OUTPUT } from '../command-output.js';
import { figure } from '../terminal-text.js';
import { printWarnings } from '../warnings.js';
import { type ConfigArguments, readConfig } from './config-options.js';
import { type BroughtView, broughtViews } from './restore-findings.js';

export interface RestoreArguments extends ConfigArguments, CheckArguments {
  readonly replaces?: string;
  readonly pause?: true;
}

const PAUSE_ADVICE = 'To restore such views paused, add --pause. If readers are meant to get more, add --widen.';

export async function restore(
  place: CatalogLocation,
  file: string,
  options: RestoreArguments,
  config: Config,
): Promise<void> {
  let paused: SavedView[] = [];
  const rows = await restoreCatalog(place, file, async (views) => {
    const wider = await approve(views, options, config);
    return (paused = options.pause ? wider : []);
  });
  STANDARD_OUTPUT.out(`${figure(rows)} rows restored from ${file}`);
  if (paused.length === 0) return;
  STANDARD_OUTPUT.out(`paused: ${paused.map(({ name }) => name).join(', ')}`);
  STANDARD_OUTPUT.out(
    'Start the service, and correct each with "winnow view change". Keep the warnings above, because ' +
      '"winnow view resume" delivers what they name, and does not warn again.',
  );
}

/** Returns the views that may expose more data. Throws if a strict mode or the user's answer stops the restore. */
async function approve(views: readonly SavedView[], options: RestoreArguments, config: Config): Promise<SavedView[]> {
  if (views.length === 0) return [];
  const replaced = await replacedViews(options, config);
  const modules = await loadModules('walker');
  // Assume that schemas exist: the service may have a registry or schema folder that this command doesn't know of.
  const brought = broughtViews(views, replaced, { regex: rustRegexEngine(() => modules.regex), hasSchemas: true });
  const wider = brought.filter(({ showsMore }) => showsMore).map(({ view }) => view);
  const isSettled = options.widen === true || options.pause === true;
  const findings = brought.map((one) => findingOf(one, isSettled));
  printWarnings(STANDARD_OUTPUT, findings);
  if (wider.length === 0 || isSettled) return wider;
  if (replaced === undefined) STANDARD_OUTPUT.error('If the old catalog can still be read, name it with --replaces.');
  if (config.views.strict)
    refuse('conflict', `Nothing was changed, because views.strict is set and a view may show more. ${PAUSE_ADVICE}`);
  const keyboard = keyboardFor();
  const canStop = options.strict === true || (keyboard !== undefined && options.yes !== true);
  const lateAdvice = 'To keep such views from delivering, restore into another new catalog with --pause, and use that.';
  STANDARD_OUTPUT.error(canStop ? PAUSE_ADVICE : lateAdvice);
  await decide(findings, options, keyboard);
  return wider;
}

function findingOf({ showsMore, text }: BroughtView, isSettled: boolean): Finding {
  return showsMore ? findingAt(isSettled ? 'note' : 'mistake', 'shows_more', text) : note('private_view', text);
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
