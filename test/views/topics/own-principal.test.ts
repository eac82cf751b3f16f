/** Which name ACLs have for Winnow's own login, for each kind of login. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { type BrokerSettings, readBrokerUrl } from '../../../src/config/broker-url.js';
import { describeViewAccess, type BaseAclCache } from '../../../src/views/topics/acls.js';
import { ownPrincipal } from '../../../src/views/topics/own-principal.js';
import type { TopicAdmin } from '../../../src/views/topics/topic-admin.js';
import { makeIdentity } from '../../support/certificates.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-principal-'));
afterAll(() => rmSync(folder, { recursive: true }));
const { cert, key } = makeIdentity(folder, 'winnow');

function withToken(name: string, body: string): string {
  writeFileSync(join(folder, name), `e30.${Buffer.from(body).toString('base64url')}.`);
  return `one?sasl=oauthbearer&token_file=${join(folder, name)}`;
}

const LOGINS = {
  certificate: `one?cert=${cert}&key=${key}`,
  password: `me:secret@one?sasl=plain&cert=${cert}&key=${key}`,
  token: withToken('token', '{"sub":"1f3a","preferred_username":"service"}'),
  opaque: withToken('opaque', 'no JSON'),
  lost: `one?sasl=oauthbearer&token_file=${folder}/none`,
};
type Kind = keyof typeof LOGINS;
const brokerOf = (kind: Kind) => readBrokerUrl(`kafkas://${LOGINS[kind]}`) as BrokerSettings;

/** A cluster where these users may read every topic. It notes in `asked` whose ACLs it lists. */
function adminOf(kind: Kind, users: string[], asked: string[] = []): TopicAdmin {
  const acls = users.map((user) => ({ principal: `User:${user}`, host: '*', operation: 3, permissionType: 3 }));
  const admin: Partial<TopicAdmin> = {
    broker: brokerOf(kind),
    rightsKind: 'acls',
    advice: () => '',
    command: (_tool, _name, options) => options,
    operations: async () => 1 << 3,
    acls: async (name) => {
      asked.push(name);
      return { error: 0, resources: [{ type: 2, name: '*', patternType: 3, acls }] };
    },
  };
  return admin as TopicAdmin;
}

it.each<[Kind, string[], string, boolean]>([
  ['password', ['CN=winnow'], 'me', true],
  ['certificate', [], 'CN=winnow', false],
  ['certificate', ['winnow', 'CN=winnow'], 'CN=winnow', true],
  ['certificate', ['billing', 'winnow'], 'winnow', true],
  ['certificate', ['billing'], 'WINNOW_USER', false],
  ['token', [], '1f3a', false],
  ['token', ['service'], 'service', true],
  ['opaque', [], 'WINNOW_USER', false],
  ['lost', [], 'WINNOW_USER', false],
])('the login "%s" among %j is %s', async (kind, users, name, isKnown) => {
  const acls = users.map((user) => ({ principal: `User:${user}` }));
  expect(await ownPrincipal(brokerOf(kind), acls)).toEqual({ name: `User:${name}`, isKnown });
});

it.each<[Kind, string]>([
  ['certificate', 'CN=winnow'],
  ['token', '1f3a'],
])("Winnow's own %s is no reader, and the commands have its name", async (kind, user) => {
  const { warnings, commands } = (await describeViewAccess(adminOf(kind, [user]), 'eu', 'orders'))!;
  expect(warnings).toEqual([]);
  expect(commands[0]).toContain(`User:${user}`);
});

it('a list of readers says so if the login may be among them', async () => {
  const note = { reason: 'wide_acl', hint: expect.stringContaining("may be Winnow's own principal") };
  expect(await describeViewAccess(adminOf('opaque', ['sa-1']), 'eu', 'orders')).toMatchObject({
    warnings: [note, note],
  });
});

it("the views of one request ask once for their base's ACLs", async () => {
  const [asked, bases]: [string[], BaseAclCache] = [[], new Map()];
  const admin = adminOf('password', ['me'], asked);
  await Promise.all(['eu', 'us'].map((view) => describeViewAccess(admin, view, 'orders', bases)));
  expect(asked).toEqual(['eu', 'us', 'orders']);
});
