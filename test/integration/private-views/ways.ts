/** Every way to give a private view a definition. None fills a gap, and none asks for a check by itself. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Locator } from 'playwright-core';
import { type ServiceError, type ViewFilter, Winnow } from '../../../src/client/client.js';
import type { FieldLists } from '../../../src/core/options/filter-options.js';
import { pythonEnvironment } from '../../setup/python-tools.js';
import { winnow } from '../../support/command.js';
import type { Tabs } from '../console/stage.js';
import { eventually } from '../proxy/scene.js';

/** What the owner has written. */
export interface Written extends FieldLists {
  readonly filter?: string;
}

export interface Attempt {
  readonly address: string;
  readonly name: string;
  readonly topic: string;
  readonly written: Written;
  /** False if the view is new, or was deleted. */
  readonly exists: boolean;
  readonly widen: boolean;
}

/** Returns the reasons or the words of a refusal, or undefined if the change was made. */
type Way = (attempt: Attempt) => Promise<string | undefined>;

export type WayName = keyof ReturnType<typeof waysWith>;

export function waysWith(tabs: Tabs) {
  const console: Way = (attempt) => inConsole(tabs, attempt);
  return { command, apply, http, typescript, python, console } satisfies Record<string, Way>;
}

function command(attempt: Attempt): ReturnType<Way> {
  const { name, topic, exists } = attempt;
  const { filter, ...lists } = attempt.written;
  const words = exists ? ['change', name] : ['create', name, '--topic', topic, '--private'];
  const flags = Object.entries(lists).flatMap(([list, paths]) => [`--${list}`, paths.join()]);
  return run(attempt, ['view', ...words, ...(filter === undefined ? [] : ['--where', filter]), ...flags]);
}

function apply(attempt: Attempt): ReturnType<Way> {
  const { name, topic, written } = attempt;
  const lines = Object.entries({ topic, private: true, ...written }).map(
    ([key, value]) => `${key} = ${JSON.stringify(value)}`,
  );
  return run(attempt, ['apply', '-'], [`[views.${name}]`, ...lines].join('\n'));
}

async function run({ address, widen }: Attempt, words: readonly string[], input?: string): ReturnType<Way> {
  const { code, error } = await winnow([...words, '--yes', '--address', address, ...(widen ? ['--widen'] : [])], input);
  return code === 0 ? undefined : error;
}

async function http({ address, name, topic, written: { filter, ...lists }, exists, widen }: Attempt): ReturnType<Way> {
  const body = {
    ...(!exists && { topic, private: true }),
    ...(filter !== undefined && { dialect: 'cel', filter_text: filter }),
    ...(widen && { widen }),
    ...lists,
  };
  const reply = await fetch(`${address}/v1/views/${name}?replace=${exists}`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });
  const text = await reply.text();
  return reply.ok ? undefined : text;
}

function typescript({ address, name, topic, written, exists, widen }: Attempt): ReturnType<Way> {
  const view = new Winnow({ address }).view(name);
  // The types allow no change without a filter, but a program in JavaScript can ask for one.
  const filter = { ...(written.filter !== undefined && { dialect: 'cel' }), ...written } as ViewFilter;
  return (exists ? view.change(filter, { widen }) : view.create(topic, filter, { private: true, widen })).then(
    () => undefined,
    ({ code, findings }: ServiceError) => [code, ...findings.map(({ reason }) => reason)].join(' '),
  );
}

const PYTHON_PROGRAM = `
import json, sys
from winnow_client import ServiceError, Winnow, cel

attempt = json.loads(sys.argv[1])
written = attempt["written"]
filter = cel(written.pop("filter")).with_options(**written)
view = Winnow(attempt["address"]).view(attempt["name"])
try:
    if attempt["exists"]:
        view.change(filter, widen=attempt["widen"])
    else:
        view.create(attempt["topic"], filter, private=True, widen=attempt["widen"])
except ServiceError as error:
    print(error.code, *(finding["reason"] for finding in error.findings))
`;

async function python(attempt: Attempt): ReturnType<Way> {
  const words = ['-c', PYTHON_PROGRAM, JSON.stringify(attempt)];
  const { stdout } = await promisify(execFile)('python3', words, { env: pythonEnvironment() });
  return stdout === '' ? undefined : stdout;
}

/** "Make a view" also changes one that exists. This user presses every button that leads on, whatever the page says. */
async function inConsole(tabs: Tabs, { address, name, topic, written, widen }: Attempt): ReturnType<Way> {
  const search = new URLSearchParams({ broker: 'kafka', stream: 'kafka', topic, q: written.filter ?? '' });
  const page = await tabs.open(`${address}/console/#/search?${search}`);
  await page.getByRole('button', { name: 'Make a view', exact: true }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Name', { exact: true }).fill(name);
  await dialog.getByRole('checkbox', { name: 'Private' }).check();
  await tickFields(dialog, written);
  let lastCheck = '';
  await page.route('**/v1/filters/check', async (route) => {
    const response = await route.fetch();
    lastCheck = await response.text();
    await route.fulfill({ response });
  });

  const isReady = (): Promise<boolean> => dialog.getByRole('heading', { name: 'is ready' }).isVisible();
  const consent = dialog.getByRole('checkbox', { name: 'Let consumers get more', checked: false });
  const onward = dialog.getByRole('button', { name: /^(Make|Change) / });
  // The dialog doesn't offer this for an existing view, which keeps its list.
  const future = dialog.getByRole('button', { name: 'Deliver every future field too' });
  await eventually(async () => {
    if (await isReady()) return;
    // Look for the refusal first. A check may end at any moment, and then shows its refusal and its offers together.
    const isRefused =
      (await dialog.getByRole('alert').first().isVisible()) &&
      (await onward.and(dialog.locator(':disabled')).isVisible());
    const mayKeepAll = written.keep?.includes('*') && (await future.isVisible());
    const mayConsent = widen && (await consent.isVisible());
    if (isRefused && !mayKeepAll && !mayConsent) return;
    const next = mayKeepAll ? future : mayConsent ? consent : onward;
    // Playwright's own click would wait for a button that the check has just disabled.
    await next.evaluateAll((all) => all.forEach((one) => one.click()));
    throw new Error(`The dialog has not come to an end: ${await dialog.innerText()}`);
  });
  const refusal = (await isReady()) ? undefined : lastCheck;
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  return refusal;
}

async function tickFields(dialog: Locator, { keep: listed, hide, hash = [] }: Written): Promise<void> {
  const keep = listed?.includes('*') ? undefined : listed;
  const paths = [...(keep ?? hide ?? []), ...hash];
  if (paths.length === 0) return;
  await dialog.getByRole('checkbox', { name: 'Hide fields' }).check();
  if (keep === undefined) await dialog.getByRole('radio', { name: 'Hide the ticked fields' }).check();
  for (const path of paths) {
    await dialog.getByLabel('Another path').fill(path);
    await dialog.getByLabel('Another path').press('Enter');
  }
  for (const path of hash) await dialog.getByRole('checkbox', { name: `Hash ${path}`, exact: true }).check();
}
