/** One revocation for each kind of view, so that the quick suite notices a fetch path that keeps trusting a reader. */
import { expect, it } from 'vitest';
import { Winnow } from '../../../../src/client/client.js';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import { only, Stage } from './stage.js';

const TRUSTED_MS = 1000;

const stage = new Stage({ kafka: { private_bases: 'topic*' } });

it.each([
  ['a private view', true],
  ["an ordinary view's base", false],
])('a second after Read on %s is revoked, the reader gets nothing from memory', async (_, isPrivate) => {
  const base = stage.base();
  const view = `for-${base.name}`;
  // The mock broker lists no ACL for the view.
  const winnow = new Winnow({ address: stage.service.address, onWarning() {} });
  await winnow.view(view).create(base.name, only('a'), { private: isPrivate, overrule: ['no_acl'] });
  base.write('aba');
  const [ann, bob] = [
    await stage.open({ [view]: 0 }, { user: 'ann' }),
    await stage.open({ [view]: 0 }, { user: 'bob' }),
  ];
  expect(await bob.read(2)).toEqual([0, 2]);
  stage.broker.unreadable.add(`bob ${isPrivate ? view : base.name}`);
  stage.skipTime(TRUSTED_MS);
  base.write('a');
  expect(await ann.read(3)).toEqual([0, 2, 3]);
  expect(await bob.poll()).toMatchObject([{ error: KAFKA_ERRORS.topicForbidden, bytes: 0, highWatermark: -1 }]);
});
