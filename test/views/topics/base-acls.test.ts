/** Who counts as a reader of both a private view and its base, by Kafka's rules for ACLs. */
import { describe, expect, it } from 'vitest';
import { type Operation, OPERATIONS } from '../../../src/connectors/kafka/protocol/operations.js';
import { isAboveAcls } from '../../../src/views/topics/acl-enforcement.js';
import { baseWarnings, type GuardedBase } from '../../../src/views/topics/base-acls.js';
import type { TopicAdmin } from '../../../src/views/topics/topic-admin.js';
import type { ViewAcl } from '../../../src/api/views.js';

/** Reads `allow alice Read PATTERN [HOST]`. */
function aclOf(text: string): ViewAcl {
  const [permission, user, operation, pattern, host = '*'] = text.split(' ') as [
    'allow',
    string,
    string,
    string,
    string?,
  ];
  return { permission, principal: `User:${user}`, operations: [operation], pattern, host };
}

const OWN = { name: 'User:winnow', isKnown: true };

function warningsFor(onView: string[], onBase: string[], login: Partial<GuardedBase> = {}): string[] {
  const admin: Partial<TopicAdmin> = { advice: () => '' };
  const base = { name: 'orders', acls: onBase.map(aclOf), own: OWN, isReadable: true, isAbove: false, ...login };
  const warnings = baseWarnings(admin as TopicAdmin, { name: 'eu', acls: onView.map(aclOf) }, base);
  return warnings.map(({ reason, hint }) => `${reason} ${/: (User:.*?)\. /.exec(hint)?.[1] ?? ''}`.trim());
}

describe('a reader of the view', () => {
  it.each([
    [['allow alice Read orders'], ['wide_acl User:alice on orders']],
    [['allow alice All ord*'], ['wide_acl User:alice on ord*']],
    [['allow alice Read * 10.0.0.1'], ['wide_acl User:alice on *']],
    [['allow * Read orders'], ['open_base User:alice']],
    [
      ['allow * Read orders', 'allow alice Read orders'],
      ['wide_acl', 'wide_acl User:alice on orders'],
    ],
    [['allow alice Read orders', 'deny alice Read orders 10.0.0.1'], ['wide_acl User:alice on orders']],
    [['allow alice Read orders', 'deny alice Describe orders'], ['wide_acl User:alice on orders']],
    [['allow alice Read orders', 'deny bob Read orders'], ['wide_acl User:alice on orders']],
    [['allow alice Write orders'], []],
    [['allow bob Read orders'], []],
    [['allow alice Read orders', 'deny alice All o*'], []],
    [['allow alice Read orders', 'deny * Read *'], []],
    [['allow * All orders', 'deny alice Read orders'], ['wide_acl']],
    [['allow alice Read orders 10.0.0.1', 'deny alice Read orders 10.0.0.1'], []],
    [['deny bob Read orders'], []],
  ])('with %j on the base gives %j', (onBase, expected) => {
    expect(warningsFor(['allow alice Read eu'], onBase)).toEqual(expected);
  });

  it("is anyone under User:*, but neither Winnow's login nor someone who is denied the view", () => {
    const onBase = ['alice', 'bob', 'winnow'].map((user) => `allow ${user} Read orders`);
    const onView = ['allow * Read eu', 'deny bob Read eu'];
    expect(warningsFor(onView, onBase)).toEqual(['wide_acl User:alice on orders']);
  });
});

it('a base that everyone may read is open before the view has a reader', () => {
  expect(warningsFor(['allow winnow Read eu'], ['allow * All orders'])).toEqual(['open_base']);
});

describe('a base without ACLs', () => {
  it.each([
    ['is open if the login reads it', {}, ['open_base']],
    ['is only a note if the login is above the ACLs', { isAbove: true }, ['wide_acl']],
    ["is closed if the login can't read it", { isReadable: false }, []],
  ])('%s', (_name, login, expected) => {
    expect(warningsFor(['allow alice Read eu'], [], login)).toEqual(expected);
  });
});

describe('a login that may do everything with a topic', () => {
  const EVERYTHING = 0xfff;

  /** With `onCluster`, its ACL on the cluster has that operation, and it may do everything there too. */
  function isAbove(acls: string[], own = OWN, onCluster?: Operation): Promise<boolean> {
    const acl = { principal: OWN.name, host: '*', operation: OPERATIONS.indexOf(onCluster!), permissionType: 3 };
    const admin: Partial<TopicAdmin> = {
      clusterOperations: async () => (onCluster ? EVERYTHING : 0),
      clusterAcls: async () => ({
        error: 0,
        resources: [{ type: 4, name: 'kafka-cluster', patternType: 3, acls: [acl] }],
      }),
    };
    return isAboveAcls(admin as TopicAdmin, own, acls.map(aclOf), EVERYTHING);
  }

  it.each([
    [['allow winnow Read eu'], true],
    [['allow alice All eu'], true],
    [['allow winnow All *', 'deny winnow Write eu'], true],
    [['allow winnow All e*'], false],
    [['allow * All eu'], false],
    [[], false],
  ])('with %j is above the ACLs: %s', async (acls, expected) => {
    expect(await isAbove(acls)).toBe(expected);
  });

  it('may be any principal if its name is unknown', async () => {
    const unknown = { name: 'User:WINNOW_USER', isKnown: false };
    expect(await isAbove(['allow alice All eu'], unknown)).toBe(false);
    expect(await isAbove(['allow alice Read eu'], unknown)).toBe(true);
  });

  it('is judged by the cluster if an ACL explains that', async () => {
    expect(await isAbove(['allow winnow All *'], OWN, 'Describe')).toBe(true);
    expect(await isAbove(['allow winnow All *'], OWN, 'All')).toBe(false);
  });
});
