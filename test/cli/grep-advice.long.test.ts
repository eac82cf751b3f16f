/** What `winnow grep` says to the usual first mistakes. */
import { expect, it } from 'vitest';
import { winnow } from '../support/command.js';

const RECORD = '{"action":"opened","sender":{"login":"a"},"labels":[{"name":"bug"}],"price":2}';

it.each([
  [['action == opened'], 'no record has the field `opened`; if it is text, write "opened"'],
  [['price > budget'], 'no record has the field `budget`'],
  [['login == "a"'], 'no record has the field `login`; did you mean `sender.login`?'],
  [
    ['labels.name == "bug"'],
    'no record has the field `labels.name`; to look into the list, write `labels.exists(x, x.name == "bug")`',
  ],
  [['login.id == 1'], 'no record has the field `login.id`'],
  [['a = 1'], '  ^'],
  [['true', 'http://127.0.0.1:0/a'], 'http://127.0.0.1:0/a: This is a web address. Pipe it in with curl -sN.'],
])('ends its answer to %j with %s', async (words, last) => {
  const { error } = await winnow(['grep', ...words], RECORD);
  expect(error.split('\n').at(-2)).toBe(`winnow grep: ${last}`);
});

it('tells of a field that `headers` hides, though records matched', async () => {
  const line = '{"headers":{"host":"a"}}\n';
  expect(await winnow(['grep', '!has(headers.host)'], line)).toEqual({
    code: 0,
    out: line,
    error: 'winnow grep: no record has the header `host`; did you mean `payload.headers.host`?\n',
  });
});
