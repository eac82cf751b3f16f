/** Which ACLs could give a client more rights behind the proxy (docs/guides/kafka-listener.md "ACLs that name a host"). */
import { expect, it } from 'vitest';
import { OPERATIONS } from '../../../src/connectors/kafka/protocol/operations.js';
import { HostAcls } from '../../../src/views/topics/host-acls.js';
import type { AclAnswer } from '../../../src/views/topics/topic-admin.js';

/** Each line is `allow|deny PRINCIPAL HOST [OPERATION] [TOPIC]`. */
function aclsOf(...lines: string[]): HostAcls {
  const topicOf = (line: string): string => line.split(' ')[4] ?? 'orders';
  const resources = Array.from(new Set(lines.map(topicOf)), (name) => ({
    type: 2,
    name,
    patternType: 3,
    acls: lines
      .filter((line) => topicOf(line) === name)
      .map((line) => {
        const [permission, principal, host, operation = 'Read'] = line.split(' ');
        const code = (OPERATIONS as readonly unknown[]).indexOf(operation);
        return { principal, host, operation: code, permissionType: permission === 'allow' ? 3 : 2 };
      }),
  }));
  return new HostAcls({ resources } as unknown as AclAnswer);
}

it.each([
  ['deny User:ann 10.0.0.5'],
  ['deny User:* 10.0.0.5'],
  ['deny Group:staff 10.0.0.5'],
  ['deny User:ann 10.0.0.0/24'],
  ['deny User:ann 10.0.0.*'],
  ['allow User:ann 10.0.0.9'],
  ['allow User:* 10.0.0.9'],
  ['allow User:ann 10.0.1.0/24'],
  ['allow User:ann 10.0.0.9 All', 'allow User:ann 10.0.0.5'],
  ['allow User:ann 10.0.0.9 Write', 'allow User:ann *'],
  ['allow User:ann 10.0.0.9', 'allow User:bob 10.0.0.5'],
  ['allow User:ann 10.0.0.9', 'allow Group:staff 10.0.0.5'],
  ['allow User:ann 10.0.0.9', 'allow User:ann 10.0.0.5 Read other'],
])('ann at 10.0.0.5 could get more with %s, %s', (...lines) => {
  expect(aclsOf('allow User:ann * Read own', ...lines).findConflict('ann', '10.0.0.5')).toContain('the topic orders');
});

it.each([
  ['deny User:ann *'],
  ['deny User:ann 10.0.0.6'],
  ['deny User:ann 10.0.1.0/24'],
  ['deny User:bob 10.0.0.5'],
  ['allow User:bob 10.0.0.9'],
  ['allow User:ann 10.0.0.5'],
  ['allow User:ann 10.0.0.0/24'],
  ['allow User:* 10.0.0.9 ClusterAction'],
  ['allow User:ann 10.0.0.9', 'allow User:ann 10.0.0.5'],
  ['allow User:ann 10.0.0.9', 'allow User:* * All'],
  ['allow User:* 10.0.0.9', 'allow User:ann 10.0.0.5'],
])('ann at 10.0.0.5 gets nothing more with %s, %s', (...lines) => {
  expect(aclsOf('allow User:ann * Read own', ...lines).findConflict('ann', '10.0.0.5')).toBeUndefined();
});

it.each([undefined, 'CN=bob,O=Example'])('a client with the name %s, which no ACL has, may be anybody', (user) => {
  const acls = aclsOf('deny User:bob 10.0.0.5', 'allow User:bob *');
  expect(acls.findConflict(user, '10.0.0.5')).toContain('denies User:bob from 10.0.0.5');
  expect(acls.findConflict(user, '10.0.0.6')).toBeUndefined();
});

it('knows an IPv6 address as Java writes it', () => {
  const acls = aclsOf('deny User:ann fd00:0:0:0:0:0:0:5');
  expect(acls.findConflict('ann', 'fd00::5')).toContain('denies');
  expect(['fd00::6', '10.0.0.5'].map((address) => acls.findConflict('ann', address))).toEqual([undefined, undefined]);
});
