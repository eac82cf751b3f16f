/** Who counts as a reader of both a private view and its base, by Kafka's rules for ACLs. */
import { describe, expect, it } from 'vitest';
import { baseWarnings } from '../../src/views/base-acls.js';
import type { TopicAdmin } from '../../src/views/topic-admin.js';
import type { ViewAcl } from '../../src/wire/views.js';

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

/** `rights` are the login's, as `OPERATION TOPIC`. */
async function warningsFor(onView: string[], onBase: string[], rights = ['Read orders']): Promise<string[]> {
  const admin: Partial<TopicAdmin> = {
    principal: 'User:winnow',
    knowsPrincipal: true,
    advice: () => '',
    may: async (operation, name) => rights.includes(`${operation} ${name}`),
  };
  const [view, base] = [
    { name: 'eu', acls: onView.map(aclOf) },
    { name: 'orders', acls: onBase.map(aclOf) },
  ];
  const warnings = await baseWarnings(admin as TopicAdmin, view, base);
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
  ])('with %j on the base gives %j', async (onBase, expected) => {
    expect(await warningsFor(['allow alice Read eu'], onBase)).toEqual(expected);
  });

  it("is anyone under User:*, but neither Winnow's login nor someone who is denied the view", async () => {
    const onBase = ['alice', 'bob', 'winnow'].map((user) => `allow ${user} Read orders`);
    const onView = ['allow * Read eu', 'deny bob Read eu'];
    expect(await warningsFor(onView, onBase)).toEqual(['wide_acl User:alice on orders']);
  });
});

it('a base that everyone may read is open before the view has a reader', async () => {
  expect(await warningsFor(['allow winnow Read eu'], ['allow * All orders'])).toEqual(['open_base']);
});

describe('a base without ACLs', () => {
  const MAY_DELETE = ['Read orders', 'Delete eu'];

  it.each([
    ['is open if the login reads it', ['allow alice Read eu'], ['Read orders'], ['open_base']],
    ['is open if an ACL explains why the login may do all', ['allow winnow All eu'], MAY_DELETE, ['open_base']],
    ['is only a note if the login is above the ACLs', ['allow alice All eu'], MAY_DELETE, ['wide_acl']],
    ["is closed if the login can't read it", ['allow alice Read eu'], [], []],
  ])('%s', async (_name, onView, rights, expected) => {
    expect(await warningsFor(onView, [], rights)).toEqual(expected);
  });
});
