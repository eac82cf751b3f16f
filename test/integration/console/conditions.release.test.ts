/** The visual editor: its operators on the real service, and its rows in a browser. */
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { ConsumerGroup } from '../../../src/client/client.js';
import { TEXT } from '../../../src/console/cel/literals.js';
import { writeCondition } from '../../../src/console/conditions/condition.js';
import { kindsFor, knownFields, operatorsFor } from '../../../src/console/conditions/field-offers.js';
import { RECORDED_RECORDS, startRecordedRegistry, writeTopic } from '../../support/kafka/recorded-topics.js';
import {
  DESKTOP,
  expectAccessible,
  expectBrief,
  expectSoon,
  expectTidy,
  PHONE,
  pressAdvanced,
  retype,
  shoot,
  Stage,
} from './stage.js';

const registry = await startRecordedRegistry();
const stage = new Stage(() => ({ WINNOW_SCHEMAS_REGISTRY_URL: registry.url }));
afterAll(() => registry.stop());

beforeAll(() => {
  const recorded = (topic: string): typeof RECORDED_RECORDS => RECORDED_RECORDS.filter((one) => one.topic === topic);
  for (const topic of ['avro', 'protobuf']) writeTopic(join(stage.folder, 'shop'), topic, recorded(topic).slice(0, 2));
  writeTopic(join(stage.folder, 'shop'), 'paid', recorded('avro').slice(0, 1));
  stage.write('json', [
    {
      key: 'k1',
      headers: [['ce-type', 'placed']],
      value: `{"id":2252587866922698251,"name":"Zoë \\"Z\\"","paid":true,"at":"2026-03-01T12:00:00Z","tags":["new"],
        "note":null,"user":{"home":{"city":"Oslo"}}}`,
    },
    { value: '{"id":2252587866922698250,"name":"","paid":false,"at":"2026-01-01T00:00:00Z","tags":[],"note":"x"}' },
  ]);
});

const PRESENCE = ['exists', 'is missing', 'is null', 'is not null'];
const EQUALITY = { is: [0], 'is not': [1] };
const ONE_OF = { ...EQUALITY, 'is one of': [0] };
const ORDER = { 'is less than': [1], 'is at most': [0, 1], 'is more than': [], 'is at least': [0] };
const TIMES = { ...EQUALITY, 'is before': [1], 'is at or before': [0, 1], 'is after': [], 'is at or after': [0] };
const PARTS = { contains: [0], 'starts with': [0], 'ends with': [0] };

describe('the operators that a field is offered', () => {
  const rangeOf = (topic: string) => ({ store: 'shop', source: { stream: 'shop', topic } });

  /** Returns the offsets that each operator selects. */
  async function selections(topic: string, path: string, value: string): Promise<Record<string, number[]>> {
    const fields = knownFields(await stage.winnow.fields(rangeOf(topic)));
    const selected: Record<string, number[]> = {};
    for (const operator of operatorsFor(fields, path)) {
      const [kind = TEXT] = kindsFor(fields, path, operator);
      const { text, problem } = writeCondition({ path, operator, kind, values: [value] });
      if (problem !== undefined) continue;
      const { records } = await stage.winnow.filters.preview({ dialect: 'cel', filter: text }, rangeOf(topic));
      selected[operator.name] = records.filter(({ verdict }) => verdict === 'selected').map(({ offset }) => offset);
    }
    return selected;
  }

  // Record 0 has the value, and record 1 a lower one.
  it.each<[string, string, string, object]>([
    ['json', 'id', '2252587866922698251', { ...ONE_OF, ...ORDER }],
    ['json', 'name', 'Zoë "Z"', { ...ONE_OF, ...PARTS, 'is empty': [1] }],
    ['json', 'paid', 'true', EQUALITY],
    ['json', 'at', '2026-03-01T12:00:00Z', { ...TIMES, ...ONE_OF, ...PARTS, 'is empty': [] }],
    ['json', 'tags', 'new', { 'has the element': [0] }],
    ['json', 'record.key', 'k1', { ...ONE_OF, ...PARTS, 'is empty': [] }],
    ['avro', 'status', 'PAID', ONE_OF],
    ['avro', 'amount', '12.5', { ...ONE_OF, ...ORDER }],
    ['avro', 'at', '2026-03-01T13:00:00.25+01:00', TIMES],
    ['avro', 'points', '9007199254740993', { ...ONE_OF, ...ORDER }],
    ['protobuf', 'status', 'PAID', ONE_OF],
    ['protobuf', 'amount', '12.50', { ...ONE_OF, ...ORDER }],
    ['protobuf', 'at', '2026-03-01T12:00:00.250Z', TIMES],
    ['protobuf', 'took', '1500ms', { ...EQUALITY, ...ORDER }],
  ])('select the right records of %s by %s', async (topic, path, value, expected) => {
    const selected = await selections(topic, path, value);
    for (const name of PRESENCE) delete selected[name];
    expect(selected).toEqual(expected);
  });

  it.each<[string, string, string, object]>([
    ['json', 'note', 'x', { exists: [0, 1], 'is missing': [], 'is null': [0], 'is not null': [1] }],
    ['json', 'user.home.city', 'Oslo', { exists: [0], 'is missing': [1] }],
    ['json', 'headers["ce-type"]', 'placed', { is: [0], exists: [0], 'is missing': [1] }],
    ['json', 'tags[0]', 'new', { is: [0] }],
    ['protobuf', 'customer.name', 'Zoë', { exists: [0], 'is missing': [1] }],
    ['avro', 'amount', '12.500000000000000001', { is: [], 'is less than': [0, 1], 'is at least': [] }],
    ['avro', 'amount', '12.499999999999999999', { is: [], 'is more than': [0] }],
    ['avro', 'rate', '-0.000125000000000001', { is: [], 'is more than': expect.arrayContaining([0]) }],
  ])('handle the edge of %s at %s and %s', async (topic, path, value, expected) => {
    expect(await selections(topic, path, value)).toMatchObject(expected);
  });

  it('compare bytes in hex', async () => {
    stage.write(
      'binary',
      [0xc8, 0xc9].map((last) => ({ key: Buffer.from([0xff, last]), value: '{}' })),
    );
    expect(await selections('binary', 'record.key', 'ffc8')).toMatchObject(EQUALITY);
  });
});

const rowOf = (within: Page | Locator, number: number): Locator =>
  within.getByRole('group', { name: `Condition ${number}` });
const queryOf = (page: Page): string | null => new URLSearchParams(page.url().split('?')[1]).get('q');

it('offers a value of an Avro enum that no sampled record has', async () => {
  const page = await stage.search('paid', { conditions: '1' });
  await page.getByRole('button', { name: 'Add a condition' }).click();
  await page.keyboard.type('status');
  const value = rowOf(page, 1).getByLabel('Value', { exact: true });
  await expectSoon(() => value.getByRole('option').allTextContents()).toEqual(['Choose…', 'OPEN', 'PAID']);
  await value.selectOption({ label: 'OPEN' });
  await page.getByRole('button', { name: 'Apply' }).click();
  await expectSoon(() => queryOf(page)).toBe('status == "OPEN"');
});

it('edits the rows beside an optional field, and highlights what they match', async () => {
  const optional = 'user.?name.orValue("") != "bob"';
  const page = await stage.search('json', { conditions: '1', q: `name.startsWith("Zo") && ${optional}` });
  await rowOf(page, 2).getByText(optional).waitFor();
  await expectSoon(() => page.getByRole('grid').locator('mark').allInnerTexts()).toEqual(['Zo']);
  await rowOf(page, 1).getByLabel('Value', { exact: true }).fill('Z');
  await page.getByRole('button', { name: 'Apply' }).click();
  await expectSoon(() => queryOf(page)).toBe(`name.startsWith("Z") && ${optional}`);
});

it('shows the whole operator and time range on a phone, and says what is wrong with a number', async () => {
  const q = 'id > .5 && timestamp(at) <= timestamp("2026-03-01T12:00:00Z")';
  const range = { since: '1970-01-01T00:00:00.250Z', until: '2040-02-01T09:30:00.750Z' };
  const page = await stage.search(
    'json',
    { conditions: '1', q, ...range },
    { viewport: PHONE, hasTouch: true, isMobile: true },
  );
  await page.getByText(/^2 matches/).waitFor();
  const value = rowOf(page, 1).getByLabel('Value', { exact: true });
  expect(await value.inputValue()).toBe('.5');
  await value.fill('1,000');
  await rowOf(page, 1).getByText('without a comma').waitFor();
  await expectTidy(page, 'conditions-phone');
});

it('changes one row and leaves the others as they are written', async () => {
  const rest = `(name.matches('^Z')||paid) && tags[0] in ['new', 'old']`;
  const page = await stage.search('json', { conditions: '1', q: `id > 1 && ${rest}` });
  await rowOf(page, 2).getByText(`(name.matches('^Z')||paid)`).waitFor();
  await rowOf(page, 1).getByLabel('Operator').selectOption({ label: 'is' });
  const value = rowOf(page, 1).getByLabel('Value', { exact: true });
  await value.fill('22x');
  await rowOf(page, 1).getByText('Give a number such as').waitFor();
  expect(await page.getByRole('button', { name: 'Apply' }).isDisabled()).toBe(true);
  await expectAccessible(page);
  await shoot(page, 'conditions');
  await value.fill('2252587866922698251');
  await value.press('Enter');
  await expectSoon(() => queryOf(page)).toBe(`id == 2252587866922698251 && ${rest}`);
  await rowOf(page, 2).getByRole('button', { name: 'Remove' }).click();
  await page.getByRole('button', { name: 'Apply' }).click();
  await expectSoon(() => queryOf(page)).toBe(`id == 2252587866922698251 && tags[0] in ['new', 'old']`);
});

it('keeps a lone field a condition, and does not search for its name', async () => {
  const page = await stage.search('json', { conditions: '1', q: 'paid && id > 1' });
  await rowOf(page, 2).getByRole('button', { name: 'Remove' }).click();
  await page.getByRole('button', { name: 'Apply' }).click();
  await expectSoon(() => queryOf(page)).toBe('paid');
  expect(await rowOf(page, 1).locator('pre').textContent()).toBe('paid');
});

it('writes an unfinished row so that a search with it is refused', async () => {
  const page = await stage.search('json', { conditions: '1' });
  await page.getByRole('button', { name: 'Add a condition' }).click();
  await page.keyboard.type('name');
  await page.locator('.findings[aria-busy=false]').waitFor({ state: 'attached' });
  expect(await page.getByText('Expected a field').count()).toBe(0);
  await page.getByRole('textbox', { name: 'Filter' }).press('Enter');
  const failure = page.getByText(/The search failed.*Expected a field or a value/);
  expect(await failure.locator('code').first().innerText()).toBe('…');
});

describe('a filter with branches', () => {
  const UPDATES = 'table == "sat" && op == "u" && after.mode == "safe"';
  const DELETES = 'table == "sat" && op == "d"';
  /** The service stores no needless brackets. */
  const FILTER = `${UPDATES} || ${DELETES}`;

  beforeAll(() => {
    const changes = [
      { table: 'sat', op: 'u', after: { mode: 'safe' } },
      { table: 'sat', op: 'u', after: { mode: 'nominal' } },
      { table: 'sat', op: 'd' },
      { table: 'station', op: 'd' },
    ];
    stage.write(
      'changes',
      changes.map((change) => ({ value: JSON.stringify(change) })),
    );
  });

  const groupOf = (name: string): ConsumerGroup =>
    stage.winnow.stream('shop').topic('changes', { store: 'shop' }).consumerGroup(name);
  const savedText = async (name: string): Promise<string> => (await groupOf(name).filter().get()).revision.filter_text;
  const branchOf = (page: Page, number: number): Locator => page.getByRole('group', { name: `Branch ${number}` });
  const buttonOf = (within: Page | Locator, name: string): Locator => within.getByRole('button', { name, exact: true });

  async function pick(row: Locator, what: 'field' | 'value', name: string): Promise<void> {
    const list = row.getByLabel(`Pick ${what}`);
    await list.click();
    await list.getByRole('option', { name, exact: true }).click();
  }

  async function fillBranch(branch: Locator, values: Record<string, string>): Promise<void> {
    for (const [at, [field, value]] of Object.entries(values).entries()) {
      if (at > 0) await buttonOf(branch, '+ Add a condition').click();
      await pick(rowOf(branch, at + 1), 'field', field);
      await pick(rowOf(branch, at + 1), 'value', value);
    }
  }

  async function openGroup(group: string, button: string): Promise<Page> {
    await groupOf(group).create({ filter: { dialect: 'cel', filter: `(${UPDATES}) || (${DELETES})` } });
    const page = await stage.open('group', { stream: 'shop', topic: 'changes', group });
    await buttonOf(page, button).click();
    return page;
  }

  it.each([DESKTOP, PHONE])('is built, saved, opened and changed with clicks alone at $width px', async (viewport) => {
    const page = await stage.search('changes', {}, { viewport });
    if (viewport === PHONE) await buttonOf(page, 'More').click();
    await buttonOf(page, 'Conditions').click();
    await buttonOf(page, 'Add a condition').click();
    await fillBranch(branchOf(page, 1), { table: 'sat', op: 'u', 'after.mode': 'safe' });
    await buttonOf(page, 'Add an "or" branch').click();
    await fillBranch(branchOf(page, 2), { table: 'sat', op: 'd' });
    await buttonOf(page, 'Apply').click();
    await page.getByText('2 matches').first().waitFor();
    await expectTidy(page, 'branches-search');
    await pressAdvanced(page, 'Give to a group');
    const name = await page.getByRole('dialog').getByLabel('Name').inputValue();
    await buttonOf(page, 'Give the filter').click();
    await page.getByRole('link', { name: 'Open the group' }).click();
    onTestFinished(async () => void (await groupOf(name).delete()));
    expect(await savedText(name)).toBe(FILTER);

    await buttonOf(page, 'Change filter').click();
    await buttonOf(page, 'Conditions').click();
    // The first branch has the very same condition.
    await pick(rowOf(branchOf(page, 2), 1), 'value', 'station');
    await page.getByRole('heading', { name: '1 record would come' }).waitFor();
    await expectAccessible(page);
    await expectTidy(page, 'branches-dialog');
    await buttonOf(page, 'Change the filter').click();
    await expectSoon(() => savedText(name)).toBe(`${UPDATES} || table == "station" && op == "d"`);

    const { binding, policy_generation } = await groupOf(name).info();
    await page.getByText(binding!.digest).waitFor();
    expect(await page.locator('dt:text("Policy generation") + dd').innerText()).toBe(String(policy_generation));
    await expectTidy(page, 'branches-group');
  });

  it("can't be saved while it is unfinished or empty, and loses a branch with its last condition", async () => {
    const page = await openGroup('emptied', 'Change filter');
    const expectRefused = async (why: string): Promise<void> => {
      await page.getByText(why).waitFor();
      expect(await buttonOf(page, 'Change the filter').isDisabled()).toBe(true);
    };
    await buttonOf(page, 'Conditions').click();
    await buttonOf(page, 'Add an "or" branch').click();
    await expectRefused('Finish or remove');
    await branchOf(page, 3).getByLabel('Pick field').click();
    await shoot(page, 'branches-unfinished');
    await page.keyboard.press('Escape');
    await buttonOf(branchOf(page, 3), 'Remove the branch').click();
    await expectRefused('This is the present filter.');
    await rowOf(branchOf(page, 2), 2).getByLabel('Value', { exact: true }).clear();
    await expectRefused('Finish or remove');
    for (const row of [2, 1]) await buttonOf(rowOf(branchOf(page, 2), row), 'Remove').click();
    await page.getByRole('heading', { name: '0 records would come' }).waitFor();
    expect(await page.getByRole('textbox', { name: 'New filter' }).innerText()).toBe(UPDATES);
    await expectSoon(() => buttonOf(page, 'Change the filter').isEnabled()).toBe(true);
    await rowOf(page, 1).getByLabel('Value', { exact: true }).press('Enter');
    for (const row of [3, 2, 1]) await buttonOf(rowOf(page, row), 'Remove').click();
    await expectRefused('Write a filter');
    expect(await savedText('emptied')).toBe(FILTER);
  });

  it("can't be saved from a search without a condition that isn't applied yet", async () => {
    const page = await stage.search('changes', { q: DELETES, conditions: '1' });
    await buttonOf(page, 'Advanced').click();
    await buttonOf(page, '+ Add a condition').click();
    for (const name of ['Make a view', 'Give to a group', 'Save filter'])
      expect(await buttonOf(page, name).isDisabled(), name).toBe(true);
  });

  it("is previewed on a group's page, and compared with a filter in each language", async () => {
    const page = await openGroup('previewed', 'Preview');
    const editor = page.getByRole('textbox', { name: 'Filter to preview' });
    await page.getByRole('heading', { name: '2 records would stay' }).waitFor();
    for (const [language, text, matches] of [
      ['iii', '{"input.mode": {"$eq": "safe"}}', 0],
      ['laser', '{"v": 1, "evaluator_version": 1, "codec": "json", "expr": {"present": "op"}}', 4],
      ['net', '{"path": "table", "value": "sat"}', 3],
    ] as const) {
      await buttonOf(page, language).click();
      await retype(editor, '{');
      await page.getByRole('dialog').getByRole('alert').waitFor();
      await retype(editor, text);
      await page.getByText(`of the sample: ${matches} of all 4 records`).waitFor();
    }
    await page.getByText('"mode":"nominal"').waitFor();
    await expectAccessible(page);
    await expectBrief(page, 'branches-preview');
    await buttonOf(page, 'cel').click();
    expect(await editor.innerText()).toBe(FILTER);
    expect(await savedText('previewed')).toBe(FILTER);
  });

  it('is replaced by a filter in another language', async () => {
    const page = await openGroup('translated', 'Change filter');
    const text = '{"path":"table","value":"sat"}';
    await buttonOf(page, 'net').click();
    await retype(page.getByRole('textbox', { name: 'New filter' }), text);
    await buttonOf(page, 'Change the filter').click();
    await expectSoon(() => savedText('translated')).toBe(text);
  });
});
