/** Commands look for some phrases in a service's messages, and the manual names a log line. Reword only around them. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const PHRASES: Readonly<Record<string, readonly string[]>> = {
  'connectors/kafka/client/refusal-reason.ts': ["'refuses the user'", "'or the password'", "'The broker says:'"],
  'views/proxy/fetch/serving.ts': ['`view ${'],
  'app/service.ts': ['the catalog is new'],
};

const COMMENT_LINE = /^\s*(\/\/|\/?\*).*/gm;

it.each(Object.entries(PHRASES))('%s keeps the phrases that others look for', (file, phrases) => {
  const code = readFileSync(new URL(`../../src/${file}`, import.meta.url), 'utf8').replaceAll(COMMENT_LINE, '');
  expect(phrases.filter((phrase) => !code.includes(phrase))).toEqual([]);
});
