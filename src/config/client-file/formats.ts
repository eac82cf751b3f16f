/**
 * Parses the two formats of a Kafka client's file. Both look like `KEY=VALUE`, but a backslash is an escape only in
 * Java's, so the same line can give two passwords.
 *
 * Invariant: a refusal quotes nothing of the file.
 */
import { refuse } from '../../core/error-codes.js';
import { savedText } from '../../core/saved-text.js';

const KCAT_KEYS =
  /^[ \t]*(metadata\.broker\.list|sasl\.(mechanisms|username|password|oauthbearer\.method)|ssl\.(ca|certificate|key)\.(location|pem))\b/m;
const JAVA_KEYS = /^[ \t]*(sasl\.jaas\.config|ssl\.truststore|ssl\.keystore\.(type|key)|config\.providers)\b/m;
const JAVA_ESCAPES: Readonly<Record<string, string>> = { t: '\t', n: '\n', f: '\f', r: '\r' };

/** Detects the format by the keys. If they fit both Java and kcat, a name that ends in `.conf` means kcat. */
export function isKcatFile(bytes: Buffer, path: string): boolean {
  const text = javaText(bytes);
  return !JAVA_KEYS.test(text) && (KCAT_KEYS.test(text) || path.endsWith('.conf'));
}

export function parseClientFile(bytes: Buffer, path: string): Map<string, string> {
  const text = javaText(bytes);
  if (!isKcatFile(bytes, path)) return parseProperties(text);
  // A comment may be in any encoding.
  return parseKcat(
    isUnicodeFile(bytes) ? text : unicodeText(Buffer.from(text.replaceAll(/^[ \t]*#.*/gm, ''), 'latin1')),
  );
}

/** Decodes as Latin-1, as Kafka's tools do, so that passwords match. A file with a BOM or in UTF-16 is Unicode. */
export function javaText(bytes: Buffer): string {
  return isUnicodeFile(bytes) ? unicodeText(bytes) : bytes.toString('latin1');
}

function isUnicodeFile(bytes: Buffer): boolean {
  return /^(efbbbf|fffe|feff|00|..00)/.test(bytes.toString('hex', 0, 3));
}

export function unicodeText(bytes: Buffer): string {
  const text = savedText(bytes);
  return typeof text === 'string' ? text : refuse('invalid_request', `the file ${text.fault}`);
}

/** Gives what `java.util.Properties.load` gives. */
export function parseProperties(text: string): Map<string, string> {
  const entries = new Map<string, string>();
  // A final line break doesn't start another line. After CRLF it does, as in Java.
  const lines = text.replace(/(\r|(?<!\r)\n)$/, '').split(/\r\n?|\n/);
  let joined = '';
  for (const [at, indented] of lines.entries()) {
    const line = indented.replace(/^[ \t\f]+/, '');
    if (joined === '' && /^([#!]|$)/.test(line)) continue;
    const isContinued = line.replaceAll('\\\\', '..').endsWith('\\');
    joined += isContinued ? line.slice(0, -1) : line;
    if (isContinued && at < lines.length - 1) continue;
    const [, key, value] = /^((?:[^\\=: \t\f]|\\.)*)[ \t\f]*[=:]?[ \t\f]*(.*)$/s.exec(joined)!;
    entries.set(unescaped(key!, at + 1), unescaped(value!, at + 1));
    joined = '';
  }
  return entries;
}

function unescaped(text: string, line: number): string {
  return text.replaceAll(/\\(u[\da-fA-F]{4}|.)/gs, (_, escape: string) => {
    if (escape === 'u')
      refuse('invalid_request', `line ${line} has \\u without four hex digits. Write a backslash as \\\\`);
    return escape.length > 1 ? String.fromCharCode(parseInt(escape.slice(1), 16)) : (JAVA_ESCAPES[escape] ?? escape);
  });
}

/** Parses as `kcat -F` does: there are no continuation lines, and the only escapes are `\:` and `\=`. */
function parseKcat(text: string): Map<string, string> {
  const entries = new Map<string, string>();
  for (const [at, line] of text.split(/\r\n?|\n/).entries()) {
    if (/^\s*(#|$)/.test(line)) continue;
    const [key, value] = line.replaceAll(/(?<!\\)\\+([:=])/g, '$1').split(/=(.*)/s);
    if (value === undefined) refuse('invalid_request', `line ${at + 1} isn't KEY=VALUE`);
    entries.set(key!.trim(), value);
  }
  return entries;
}
