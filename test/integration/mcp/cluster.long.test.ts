/** `winnow mcp` on a cluster, with a login of its own or through a running service (docs/guides/assistants.md). */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Winnow } from '../../../src/client/client.js';
import { only, Stage } from '../../views/proxy/view-logs/stage.js';
import { winnow } from '../../support/command.js';
import { serviceWith } from '../../support/http-service.js';
import { releaseTest } from '../../support/release-test.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { startBystander } from '../../support/kafka/bystander.js';
import { column, Host } from './host.js';

const GRANTS = {
  'planted-owner': 'scan stream:kafka/* broker:kafka/* filter:admin:*/*/*',
  'planted-reader': 'scan stream:kafka/shared broker:kafka/shared',
};
const KEYS = Object.entries(GRANTS).map(
  ([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`,
);

/** It is in every login, key, hidden value and rejected record, and in the name of the view's base. */
const secrets = /planted/;

const stage = new Stage({ kafka: { private_bases: 'planted*' }, env: () => ({ WINNOW_AUTH_KEYS: KEYS.join() }) });
const urlOf = (path = ''): string => `kafka://planted-user:planted-password@${stage.broker.address}${path}?sasl=plain`;

afterAll(removeFolders);

/** Gives each record a batch of its own. */
function addTopic(name: string, records: readonly object[]): void {
  stage.broker.add(name, { partitions: 1 });
  for (const record of records) stage.broker.log(name).append([JSON.stringify(record)]);
}

describe('with the settings of a service that has a proxy and a catalog', () => {
  const cwd = newFolder();
  let host: Host;
  beforeAll(async () => {
    writeUnder(cwd, 'no-port.cjs', "require('node:net').Server.prototype.listen = () => process.exit(9);");
    const env = {
      ...stage.env,
      NODE_OPTIONS: '--require ./no-port.cjs',
      XDG_STATE_HOME: cwd,
      WINNOW_CATALOG_FILE: `${cwd}/catalog.db`,
      WINNOW_KAFKA_BROKER: urlOf(),
      WINNOW_LIMITS_MAX_EXAMINED: '100',
    };
    host = await Host.start([], { cwd, env, secrets });
  });
  afterAll(() => host.close());

  it('opens no port and no catalog', async () => {
    expect((await host.call('topics')).is_complete).toBe(true);
    expect(readdirSync(cwd)).toEqual(['no-port.cjs']);
  });

  it('goes on through topics whose names alone are more than a reply holds', async () => {
    const names = Array.from({ length: 125 }, (_, n) => `many-${n}`.padEnd(249, '-'));
    for (const name of names) addTopic(name, [{ n: 1 }]);
    expect(column(await host.all('topics', { pattern: 'many-*' }), 'topic')).toEqual(names.toSorted());
    const found = column(await host.all('search', { topics: ['many-*'], limit: 100 }), 'topic');
    expect(found).toHaveLength(names.length);
    expect(new Set(found)).toEqual(new Set(names));
  });

  it("takes no broker's URL as an argument", async () => {
    const bystander = await startBystander();
    onTestFinished(bystander.stop);
    for (const url of bystander.urls) {
      await host.refusal('search', { topics: [url.replace('?', '/orders?')] });
      await host.refusal('search', { topics: ['*'], source: url });
    }
    expect(bystander.connections()).toBe(0);
  });

  it('says that a budget ended a search, and counts on from there', async () => {
    addTopic(
      'long',
      Array.from({ length: 250 }, () => ({ n: 1 })),
    );
    const early = { is_complete: false, notes: [expect.stringContaining('has not reached its end')] };
    expect(await host.call('search', { topics: ['long'], filter: 'n == 2' })).toMatchObject(early);
    const replies = await host.all('search', { topics: ['long'], count_by: ['record.topic'] });
    expect(replies[0]!.notes[0]).toContain('counts so far');
    expect(replies.at(-1)).toMatchObject({ is_complete: true, untrusted_data: [{ count: 250 }] });
  });

  it('gives all matches beside a damaged topic, and never calls that search complete', async () => {
    addTopic('part-good', [{}, {}, {}, {}, {}]);
    addTopic('part-bad', []);
    stage.broker.log('part-bad').append(['{}'], { damage: (bytes) => bytes.fill(7, bytes.length - 2) });
    const replies = await host.all('search', { topics: ['part-*'], limit: 2 });
    expect(column(replies, 'offset')).toEqual([0, 1, 2, 3, 4]);
    expect(replies.at(-1)).toMatchObject({ is_complete: false, text: expect.stringContaining('part-bad') });
  });

  it('says that a topic is compacted, and counts its latest records also if a key has moved', async () => {
    stage.broker.add('states', { partitions: 2, cleanup: 'compact' });
    stage.broker.log('states').append(['{"tier":"gold"}', '{"tier":"free"}'], { each: { key: 'a' } });
    const given = { topics: ['states'], count_by: ['tier'] };
    expect((await host.call('search', given)).notes).toEqual([expect.stringMatching(/^states is compacted.*latest/)]);
    expect(await host.call('search', { ...given, latest: true })).toMatchObject({
      is_complete: true,
      notes: [],
      untrusted_data: [{ count: 1, values: { tier: 'free' } }],
    });
    stage.broker.log('states', 1).append(['{"tier":"gold"}'], { each: { key: 'a', timestamp: Date.now() + 1 } });
    expect(await host.call('search', { ...given, latest: true })).toMatchObject({
      is_complete: true,
      untrusted_data: [{ count: 1, values: { tier: 'gold' } }],
    });
  });

  it('finds a late record before `until`, and calls a quick search incomplete', async () => {
    stage.broker.add('late');
    const seconds = [1, ...Array.from({ length: 20_000 }, (_, n) => 100 + n), 2];
    for (let at = 0; at < seconds.length; at += 1000)
      stage.broker
        .log('late')
        .appendRecords(seconds.slice(at, at + 1000).map((second) => ({ value: '{}', timestamp: second * 1000 })));
    stage.broker.findsTimes = true;
    const given = { topics: ['late'], until: '1970-01-01T00:01Z' };
    expect((await host.all('search', given)).at(-1)).toMatchObject({ is_complete: true, totals: { matched: 2 } });
    expect((await host.all('search', { ...given, read_to_end: false })).at(-1)).toMatchObject({
      is_complete: false,
      notes: [expect.stringContaining('Late records')],
    });
  });

  it("gives one key's present value, or says that it was deleted", async () => {
    stage.broker.add('tiers');
    const states = [
      ['a', '{"tier":"free"}'],
      ['b', '{}'],
      ['a', '{"tier":"gold"}'],
      ['b', null],
    ];
    stage.broker.log('tiers').appendRecords(states.map(([key, value]) => ({ key, value })));
    const latestOf = (key: string) => host.call('search', { topics: ['tiers'], key, latest: true });
    expect(await latestOf('a')).toMatchObject({ is_complete: true, untrusted_data: [{ payload: { tier: 'gold' } }] });
    expect(await latestOf('b')).toMatchObject({ untrusted_data: [], notes: [expect.stringContaining('was deleted')] });
  });

  it('does not say that nothing matched if `latest` finds no key', async () => {
    addTopic('keyless', [{}]);
    const notes = [expect.stringContaining('have no key')];
    expect(await host.call('search', { topics: ['keyless'], latest: true })).toMatchObject({
      is_complete: false,
      notes,
    });
  });

  it('calls no search complete while an open transaction hides records', async () => {
    addTopic('open', [{}]);
    stage.broker.log('open').append(['{}'], { producer: 1 });
    const notes = [expect.stringContaining('open transaction')];
    expect(await host.call('search', { topics: ['open'] })).toMatchObject({ is_complete: false, notes });
  });
});

describe('with the address of one topic, and a file', () => {
  let host: Host;
  beforeAll(async () => {
    const cwd = newFolder();
    writeUnder(cwd, 'file', '{}\n');
    addTopic('given', [{}]);
    addTopic('beside', [{ n: 'planted' }]);
    host = await Host.start([urlOf('/given'), 'file'], { cwd, secrets });
  });
  afterAll(() => host.close());

  it('searches one source at a time, and no other topic of the cluster', async () => {
    expect(await host.refusal('search', { topics: ['*'] })).toContain('broker:kafka, store:files');
    expect(column(await host.all('search', { topics: ['*'], source: 'broker:kafka' }), 'topic')).toEqual(['given']);
    expect(await host.refusal('search', { topics: ['beside'] })).toContain('You have no topic');
  });

  it('tells that the broker turns the login down, without naming it', async () => {
    stage.broker.lockedOut.add('planted-user');
    onTestFinished(() => stage.broker.lockedOut.clear());
    stage.broker.disconnect('planted-user');
    const text = expect.stringContaining('refuses the user or the password');
    expect(await host.call('topics')).toMatchObject({ is_complete: false, text });
    expect(await winnow(['mcp', urlOf()])).toEqual({
      code: 2,
      out: '',
      error: expect.stringContaining('the password'),
    });
  });
});

describe('with the key of a private view that hides a field', () => {
  let host: Host;
  beforeAll(async () => {
    const { address } = stage.service;
    addTopic('planted-base', [{ kind: 'a', card: 'planted' }, { kind: 'planted' }]);
    const owner = new Winnow({ address, token: 'planted-owner' });
    const options = { private: true, overrule: ['no_acl'] };
    await owner.view('shared').create('planted-base', { ...only('a'), keep: ['*'], hide: ['card'] }, options);
    await owner.view('planted-view').create('planted-base', only('a'), options);
    host = await Host.start(['--address', address], { env: { WINNOW_TOKEN: 'planted-reader' }, secrets });
  });
  afterAll(() => host.close());

  it('publishes every tool and argument of 0.9.0, and requires no other', () => {
    const file = new URL('../../fixtures/release-0.9.0/mcp-tools.json', import.meta.url);
    const before = JSON.parse(readFileSync(file, 'utf8'));
    expect(host.inputSchemas()).toEqual(before);
  });

  it('lists only that view', async () => {
    const view = { topic: 'shared', source: 'broker:kafka', partition_count: 1, is_view: true };
    expect((await host.call('topics')).untrusted_data).toEqual([view]);
  });

  it('shows in every tool only what the view delivers', async () => {
    const [topic, filter] = ['shared', 'has(card)'];
    expect(column(await host.all('search', { topics: ['*'] }), 'payload')).toEqual([{ kind: 'a' }]);
    expect(column(await host.all('search', { topics: [topic], count_by: ['card'] }), 'values')).toEqual([{}]);
    expect(column(await host.all('search', { topics: [topic], filter }), 'payload')).toEqual([]);
    expect(column(await host.all('record', { topic, partition: 0, offset: 0 }), 'payload')).toEqual([{ kind: 'a' }]);
    expect(column(await host.all('record', { topic, partition: 0, offset: 1 }), 'payload')).toEqual([]);
    expect((await host.call('fields', { topic })).text).not.toContain('card');
    expect(await host.call('why_no_match', { topic, filter })).toMatchObject({ totals: { examined: 1, matched: 0 } });
    expect(await host.refusal('search', { topics: ['*-base'] })).toContain('You have no topic');
  });

  it('does not start without the key', async () => {
    const error = expect.stringContaining('Set WINNOW_TOKEN');
    expect(await winnow(['mcp', '--address', stage.service.address])).toEqual({ code: 2, out: '', error });
  });
});

releaseTest('reads nothing with a key once the service has lost its keys, and does not start then', async () => {
  const guarded = await serviceWith({ WINNOW_AUTH_KEYS: KEYS.join() });
  const words = ['--address', guarded.address, '--token', 'planted-reader'];
  const host = await Host.start(words, { secrets });
  onTestFinished(() => host.close());
  await guarded.close();
  const open = await serviceWith({ WINNOW_HTTP_PORT: String(guarded.port) });
  onTestFinished(async () => void (await open.close()));
  expect(await host.refusal('topics', {})).toContain('checks no keys');
  expect(await winnow(['mcp', ...words])).toMatchObject({ code: 2, error: expect.stringContaining('checks no keys') });
});
