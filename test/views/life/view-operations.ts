/** The operations that change a view, or the catalog that it is in. */
import { writeFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { changeByCommand, changeByFile, changeByProgram, changeByRequest, create, DELIVERY } from './defining.js';
import {
  baredFields,
  type Definition,
  definitionIn,
  differences,
  fateOf,
  formOf,
  isAllowed,
  matches,
  PROPERTY_NAMES,
  type PropertyName,
  settingOf,
  TENANT,
} from './definition.js';
import { checkHealth } from './health.js';
import type { Life } from './life.js';
import type { Version } from './model.js';
import { givens, mostly, NOTHING, oneIn, operation, type Operations } from './operation.js';
import { rewind } from './position-operations.js';
import { adviceIn, type Outcome } from './site.js';

/** Filters change most often. Only a new view can become private, which `make again` tries. */
const CHANGE_WEIGHTS: Partial<Record<PropertyName, number>> = {
  filter: 12,
  byte_rate: 3,
  hash: 3,
  keep: 2,
  private: 0,
};

const WAYS = { request: changeByRequest, command: changeByCommand, file: changeByFile, program: changeByProgram };

const change = operation({
  weight: 34,
  commands: ['view change'],
  given: givens({
    to: fc.oneof(...PROPERTY_NAMES.map((name) => ({ arbitrary: settingOf(name), weight: CHANGE_WEIGHTS[name] ?? 1 }))),
    by: mostly<keyof typeof WAYS>(fc.constant('request'), 2, 'command', 'command', 'file', 'program'),
  }),
  applies({ model: { definition } }, { to }) {
    const next = { ...definition, ...to };
    return differences(definition, next).length > 0 && !to.tenant && (isAllowed(next) || leavesTenant(next));
  },
  async run(life, { to, by }) {
    const present = life.model.definition;
    let next = { ...present, ...to };
    const isForCommand = present.saved || next.saved || 'tenant' in to || (by === 'program' && !to.filter);
    const way = isForCommand || leavesTenant(next) ? 'command' : by;
    const first = await WAYS[way](life, next, false);
    const bared = baredFields(present, next);
    if (first.code === 0 && bared.length > 0)
      life.object(`a change by ${way} shows a field without widen`, bared.join());
    const { code, said } =
      first.code !== 0 && first.said.includes('--widen') ? await WAYS[way](life, next, true) : first;
    if (leavesTenant(next)) {
      if (code !== 0) return;
      life.object("a tenant's view takes a filter for other tenants", said);
      next = { ...next, tenant: false };
    }
    if (code !== 0) {
      const isGuarded = present.tenant && way !== 'file' && DELIVERY.some((name) => name in to);
      if (!isGuarded) life.object(`a right change of ${Object.keys(to).join()} is refused`, said);
      return;
    }
    if (way === 'program') next = await withWarnedOptions(life, next, said);
    await life.noteVersion(`a change by ${way}`, next);
  },
});

/** `&&` binds more tightly than `||`, so this filter begins with the tenant's condition and selects other tenants' rows. */
const escapeTenant = operation({
  weight: 4,
  commands: [],
  given: NOTHING,
  applies: ({ model }) => model.definition.tenant,
  async run(life) {
    const filter = `${TENANT.condition} && after.region == "eu" || after.total > 50`;
    const { code, said } = await life.run('view', 'change', life.view, '--where', filter);
    if (code === 0) throw new Error(`A tenant's view takes a filter with || for other tenants.\n${said}`);
    if (/tenant/.test(said)) life.note("a tenant's condition is followed by ||");
  },
});

function leavesTenant({ tenant, filter }: Definition): boolean {
  return tenant && !filter.includes(TENANT.condition);
}

/** An option that a program leaves out may get its default, if a warning names it. */
async function withWarnedOptions(life: Life, expected: Definition, warnings: string): Promise<Definition> {
  const found = definitionIn(await life.status());
  const warned = differences(found, expected).filter((name) => name !== 'filter' && warnings.includes(name));
  return { ...expected, ...Object.fromEntries(warned.map((name) => [name, found[name]])) };
}

const undo = operation({
  weight: 14,
  commands: ['view undo', 'view history', 'view rewind'],
  given: givens({
    steps: fc.constantFrom(1, 1, 1, 2, 3),
    consents: fc.boolean(),
    rewinds: fc.constantFrom(false, true, true),
  }),
  applies: ({ model }, { steps }) => model.versions.length > steps,
  async run(life, { steps, consents, rewinds }) {
    const { model } = life;
    const [present, wanted] = [model.definition, model.versions.at(-1 - steps)!];
    if (differences(present, wanted.definition).length === 0) return;
    if (steps > 1) await life.must('view', 'history', life.view);
    const words = ['view', 'undo', life.view, ...(steps > 1 ? ['--to', String(wanted.number)] : [])];
    const { hash } = wanted.definition;
    // If the whole list ended, another check would ask for --widen too.
    if (hash.length > 0 && present.hash.some((field) => formOf(wanted.definition, field) === 'plain'))
      life.note('undo would show a hashed field');
    const outcome = await withAdvisedFlags(life, words, consents);
    if (outcome.code !== 0) {
      if (consents || !CONSENTS.test(outcome.said)) life.object('undo is refused', outcome.said);
      return;
    }
    const undone = model.versions.slice(-steps);
    await life.noteVersion('undo', {
      ...wanted.definition,
      ...(words.includes('--leave-tenant') && { tenant: false }),
    });
    const bared = baredFields(present, model.definition);
    if (bared.length > 0 && !words.includes('--widen')) life.object('undo shows a field without --widen', bared.join());
    const advice = adviceIn(outcome.out, 'view rewind');
    if (advice === undefined || !rewinds) return;
    if (steps > 1) life.note('two wrong changes are undone and rewound');
    const said = outcome.said + (await rewind(life, advice, undone[0]!));
    if (!/rebuil/i.test(said)) checkTables(life, undone);
  },
});

const CONSENTS = /--widen|--leave-tenant/;

/** Adds to `words` each flag that a refusal asks for, and tries again. */
async function withAdvisedFlags(life: Life, words: string[], consents: boolean): Promise<Outcome> {
  for (;;) {
    const outcome = await life.run(...words);
    const asked = /add (--to \d+)/.exec(outcome.said)?.[1] ?? (consents ? CONSENTS.exec(outcome.said)?.[0] : undefined);
    const flag = asked?.split(' ');
    if (outcome.code === 0 || flag === undefined || words.includes(flag[0]!)) return outcome;
    words.push(...flag);
  }
}

/** After a rewind, a table must have lost the rows that only the undone filters selected. */
function checkTables(life: Life, undone: readonly Version[]): void {
  const { definition, rows, allGroups, isPaused } = life.model;
  if (definition.as_table === 'none' || isPaused || life.model.transactionEnd !== undefined) return;
  for (const { side, policy, table, owedFrom } of allGroups) {
    if (side === 'base' || life.model.ends.some((end, partition) => owedFrom[partition] !== end)) continue;
    for (const [id, version] of table)
      if (undone.includes(version) && !matches(definition, rows.get(id) ?? null))
        if (differences(version.definition, definition).includes('filter'))
          life.object('a rewind leaves a wrong row in a table', `${policy} still has the row ${id}`);
  }
}

const pause = operation({
  weight: 3,
  commands: ['view pause'],
  given: NOTHING,
  applies: ({ model }) => !model.isPaused,
  async run(life) {
    await life.must('view', 'pause', life.view);
    life.model.isPaused = true;
    await checkHealth(life);
  },
});

const cure = operation({
  weight: 12,
  commands: ['view show', 'view resume', 'view skip'],
  given: NOTHING,
  applies: ({ model }) =>
    model.isPaused || model.retained.some((record) => fateOf(model.definition, record) === 'stops'),
  async run(life) {
    const { model } = life;
    const { stuck } = await life.status();
    if (!model.isPaused && !stuck) return;
    const { said } = await life.run('view', 'show', life.view);
    const advice = adviceIn(said, model.isPaused ? 'view resume' : 'view skip');
    if (advice === undefined) return life.object('view show has no advice', said);
    const valueOf = (flag: string): number => Number(advice[advice.indexOf(flag) + 1]);
    if (model.isPaused) model.isPaused = false;
    else {
      await checkHealth(life);
      const record = model.log[valueOf('--partition')]?.[valueOf('--offset')];
      if (record === undefined || fateOf(model.definition, record) !== 'stops')
        return life.object('view show advises to skip a sound record', said);
      life.note(record.isBroken ? 'a broken record stops the view' : "a table's column has another type");
      model.skipped.add(record);
    }
    await life.must(...advice);
  },
});

const makeAgain = operation({
  weight: 4,
  commands: ['view delete', 'view create'],
  given: givens({ topic: fc.constantFrom('', '', '--delete-topic', '--give-back'), swapsPrivate: oneIn(5) }),
  async run(life, { topic, swapsPrivate }) {
    const { model } = life;
    const swapped = { ...model.definition, private: !model.definition.private };
    const definition = swapsPrivate && life.cluster.isMock && isAllowed(swapped) ? swapped : model.definition;
    if (topic !== '') await life.stop(...model.allGroups);
    if (life.members.size > 0) life.note('the view is made again under a running consumer');
    // After an export into a new catalog, the view's topic looks like another installation's.
    const flags = topic === '' ? [] : [topic, '--overrule', 'other_winnow'];
    const { out } = await life.must('view', 'delete', life.view, ...flags);
    const advice = definition === model.definition ? adviceIn(out, 'view create') : undefined;
    if (advice === undefined) await create(life, definition, 'command');
    else await life.must(...advice);
    for (const group of topic === '' ? [] : model.allGroups) {
      if (group.side === 'view' && topic === '--delete-topic') group.forgetOffsets();
      group.noteMove();
    }
    life.backup = undefined;
    model.isPaused = false;
    model.forgetHistory();
    await life.noteVersion(advice ? 'the command that view delete prints' : 'view create', definition);
  },
});

const exportAndApply = operation({
  weight: 2,
  commands: [],
  given: NOTHING,
  async run(life) {
    const { model, site } = life;
    const [file, definition] = [site.newPath('toml'), model.definition];
    writeFileSync(file, (await life.must('export')).out);
    await life.restart(site.newPath('db'), () => life.must('apply', file));
    model.isPaused = false;
    model.forgetHistory();
    await life.noteVersion('export and apply', definition);
  },
});

async function backUp(life: Life): Promise<void> {
  const { model, site } = life;
  life.backup = { file: site.newPath('backup'), versions: [...model.versions], isPaused: model.isPaused };
  await life.must('catalog', 'backup', life.backup.file, '--catalog', site.catalog);
}

const restore = operation({
  weight: 1,
  commands: [],
  given: NOTHING,
  async run(life) {
    const { model, site } = life;
    if (life.backup === undefined) await backUp(life);
    const { file, versions, isPaused } = life.backup!;
    const catalog = site.newPath('db');
    const { said } = await life.must('catalog', 'restore', file, '--catalog', catalog, '--replaces', site.catalog);
    const isHeldBack = said.includes(`paused: ${life.view}`);
    const bared = baredFields(model.definition, versions.at(-1)!.definition);
    if (bared.length > 0 && !isHeldBack) life.object('a restore shows a field without --widen', said);
    await life.restart(catalog);
    if (versions.at(-1) === model.version) model.forgetTrails();
    else model.forgetHistory();
    Object.assign(model, { versions: [...versions], isPaused: isPaused || isHeldBack });
    life.backup = undefined;
  },
});

export const VIEW_OPERATIONS: Operations = {
  change,
  'escape the tenant': escapeTenant,
  undo,
  pause,
  'follow view show': cure,
  'delete and create again': makeAgain,
  'export and apply': exportAndApply,
  'back up': operation({ weight: 3, isQuiet: true, commands: [], given: NOTHING, run: backUp }),
  restore,
  restart: operation({ weight: 1, commands: [], given: NOTHING, run: (life) => life.restart() }),
  'open or close the base': operation({
    weight: 2,
    commands: [],
    given: NOTHING,
    applies: ({ model }) => model.definition.private,
    async run(life) {
      life.cluster.setOpen(life.base, (life.model.isBaseOpen = !life.model.isBaseOpen));
      await checkHealth(life);
    },
  }),
  'check health': operation({
    weight: 4,
    isQuiet: true,
    commands: ['view list', 'kafka check'],
    given: NOTHING,
    run: checkHealth,
  }),
};
