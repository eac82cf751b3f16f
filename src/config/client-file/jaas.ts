/**
 * Parses `sasl.jaas.config`, which Kafka splits with Java's `StreamTokenizer`:
 *
 *   org.apache.kafka.common.security.scram.ScramLoginModule required username="me" password='a\'b';
 */
import { readSecretFile } from '../secret-file.js';
import { refuseKey } from './entries.js';

/** A comment, a text in quotes, a word, or any other visible character. A single slash starts a comment too. */
const TOKEN = /\/\*.*?(?:\*\/|$)|\/.?[^\r\n]*|(["'])((?:\\.|(?!\1)[^\\\r\n])*)\1?|([\w$.*\xA0-\uFFFF-]+)|[!-\x9F]/gs;
const ESCAPES: Readonly<Record<string, string>> = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' };

export interface JaasEntry {
  readonly module: string;
  readonly options: Map<string, string>;
}

/** Returns the first module of `KafkaClient { … };` in the JAAS file that `KAFKA_OPTS` names, if it names one. */
export function jaasFileEntry(locate: (path: string) => string): JaasEntry | undefined {
  const option = /.*-Djava\.security\.auth\.login\.config==?["']?(?:file:)?([^\s"']+)/s;
  const [, path] = option.exec(process.env['KAFKA_OPTS'] ?? '') ?? [];
  if (path === undefined) return undefined;
  const text = readSecretFile(locate(path));
  if (typeof text !== 'string') refuseKey('KAFKA_OPTS', `names a JAAS file, but ${text.fault}`);
  const tokens = (text.match(TOKEN) ?? []).filter((token) => !token.startsWith('/'));
  const start = tokens.findIndex((token, at) => token === 'KafkaClient' && tokens[at + 1] === '{');
  if (start < 0) refuseKey('KAFKA_OPTS', `names the JAAS file ${path}, which has no KafkaClient entry. Add one`);
  return parseJaas(tokens.slice(start + 2, tokens.indexOf(';', start) + 1).join('\n'), path);
}

export function parseJaas(line: string, file?: string): JaasEntry {
  const texts: string[] = [];
  // The line with `t` for each word or quoted text.
  let shape = '';
  for (const [token, , quoted, word] of line.matchAll(TOKEN)) {
    if (token.startsWith('/')) continue;
    const text = quoted === undefined ? word : unescaped(quoted);
    if (text !== undefined) texts.push(text);
    shape += text === undefined ? token : 't';
  }
  if (!/^tt(t=t)*;$/.test(shape) || !/^(required|requisite|sufficient|optional)$/i.test(texts[1]!))
    refuseKey(
      file ? `KafkaClient in ${file}` : 'sasl.jaas.config',
      'must be MODULE required NAME="VALUE" NAME="VALUE"; with straight quotes and the semicolon' +
        (file ? '' : '. If it has several lines, each but the last must end in a backslash, with no space after it'),
    );
  const options = new Map<string, string>();
  for (let at = 2; at < texts.length; at += 2) options.set(texts[at]!, texts[at + 1]!);
  return { module: texts[0]!, options };
}

function unescaped(quoted: string): string {
  return quoted.replaceAll(/\\(?:([0-3][0-7]{2}|[0-7]{1,2})|(.))/gs, (_, octal: string | undefined, other: string) =>
    octal === undefined ? (ESCAPES[other] ?? other) : String.fromCharCode(parseInt(octal, 8)),
  );
}
