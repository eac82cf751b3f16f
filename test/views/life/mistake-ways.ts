/** The ways in which an owner can bring a private view to a definition, with no more consent than it is told to give. */
import { randomInt } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { type ServiceError, type View, type ViewFilter, Winnow } from '../../../src/client/client.js';
import type { ViewUse } from '../../../src/server/catalog/catalog.js';
import { openCatalog } from '../../../src/server/catalog/open-catalog.js';
import { DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import { CatalogScene } from '../../support/catalog/catalog-scene.js';
import { saved } from '../../support/compare.js';
import { ask } from '../../support/http-service.js';
import type { Site } from './site.js';

export interface Written {
  readonly filter: string;
  readonly keep?: string[];
  readonly hide?: string[];
  readonly hash?: string[];
  readonly as_table?: 'debezium' | 'none';
}

export interface Attempt {
  readonly site: Site;
  readonly base: string;
  readonly name: string;
  readonly written: Written;
  readonly isNew?: boolean | undefined;
  readonly widen?: boolean | undefined;
  /** The reasons that a request overrules. A command has `--yes` instead. */
  readonly overrule?: readonly string[] | undefined;
}

/** Returns the words of a refusal, or undefined if the view has got the definition. */
export type Way = (attempt: Attempt) => Promise<string | undefined>;

export function viewOf({ site, name }: Pick<Attempt, 'site' | 'name'>): View {
  return new Winnow({ address: site.service.address, onWarning: () => undefined }).view(name);
}

async function run({ site, widen, overrule }: Attempt, ...words: string[]): ReturnType<Way> {
  const { code, said } = await site.run(...words, ...(widen ? ['--widen'] : []), ...(overrule ? ['--yes'] : []));
  return code === 0 ? undefined : said;
}

/** `view change` keeps a list that it isn't given, so a list is dropped by giving it as empty. */
const command: Way = (attempt) => {
  const { name, base, isNew } = attempt;
  const { filter, keep = [], hide = [], hash = [], as_table } = attempt.written;
  const words = isNew ? ['create', name, '--topic', base, '--private'] : ['change', name];
  const flags = ['--where', filter, '--keep', keep.join(), '--hide', hide.join(), '--hash', hash.join()];
  return run(attempt, 'view', ...words, ...flags, ...(as_table ? ['--as-table', as_table] : []));
};

const put: Way = async ({ site, name, base, isNew, widen, overrule, written: { filter, ...options } }) => {
  const members = { topic: base, private: true, dialect: 'cel', filter_text: filter, ...options, widen, overrule };
  const request = { method: 'PUT', path: `/v1/views/${name}?replace=${!isNew}`, body: JSON.stringify(members) };
  const { status, text } = await ask(site.service, request);
  return status === 200 ? undefined : text;
};

const apply: Way = (attempt) => {
  const keys = Object.entries({ topic: attempt.base, private: true, ...attempt.written });
  const file = attempt.site.newPath('toml');
  writeFileSync(
    file,
    `[views.${attempt.name}]\n${keys.map(([key, value]) => `${key} = ${JSON.stringify(value)}\n`).join('')}`,
  );
  return run(attempt, 'apply', file);
};

const client: Way = (attempt) => {
  const { base, isNew, widen, overrule } = attempt;
  const [view, filter] = [viewOf(attempt), { dialect: 'cel', ...attempt.written } as ViewFilter];
  return (
    isNew ? view.create(base, filter, { private: true, widen, overrule }) : view.change(filter, { widen, overrule })
  ).then(
    () => undefined,
    ({ message }: ServiceError) => message,
  );
};

/** Each of these states the definition. */
export const STATING_WAYS = { command, PUT: put, apply, 'the TypeScript client': client };

/** Gives the view the definition, runs `meanwhile`, and goes back. It is unchecked, as a PUT in an earlier release was. */
async function passThrough(attempt: Attempt, meanwhile?: () => Promise<unknown>): Promise<void> {
  const { stream, name, topic, base_id, topic_id, binding } = await viewOf(attempt).status();
  const { filter, ...options } = attempt.written;
  const catalog = (await openCatalog({ file: attempt.site.catalog, url: '', ...DEFAULT_SETTINGS }))!;
  const scene = new CatalogScene(catalog, randomInt(2 ** 47));
  const view = { kind: 'put_view', stream, name, topic, base_id, topic_id, private: true } as const;
  const store = (use: ViewUse['use']) =>
    scene.done({ ...view, use, replace: true, names_list: true, names_table: true });
  try {
    await store({ definition: saved({ filter_text: filter, ...options }) });
    await meanwhile?.();
    await store({ filter_id: binding!.filter_id, revision: binding!.revision });
  } finally {
    await catalog.close();
  }
}

/** The view must have had no change but its creation. */
export const undo: Way = async (attempt) => {
  await passThrough(attempt);
  return run(attempt, 'view', 'undo', attempt.name, '--to', '2');
};

/** A restore refuses nothing. What it holds back shows when the owner resumes the view. */
export const restore: Way = async (attempt) => {
  const { site, name } = attempt;
  const [backup, restored] = [site.newPath('backup'), site.newPath('db')];
  await passThrough(attempt, () => site.run('catalog', 'backup', backup, '--catalog', site.catalog));
  const refusal = await run(attempt, 'catalog', 'restore', backup, '--catalog', restored, '--replaces', site.catalog);
  if (refusal !== undefined) throw new Error(`A restore is refused.\n${refusal}`);
  await site.start(restored);
  const { code, said } = await site.run('view', 'resume', name);
  return code === 0 ? undefined : said;
};
