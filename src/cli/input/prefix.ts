/** Skips the text that container runtimes and syslog put before each line, for `--skip-prefix`. */
import { refuse } from '../../core/error-codes.js';
import { FRAME_BYTES_MAX } from '../../core/limits/limits.js';
import { chunkOf, type LineChunks, tooLongText } from './lines.js';

/** Names of pods, containers and hosts have at most 253 bytes each, and a prefix has three of them. */
const PREFIX_BYTES_MAX = 1024;

const TIME = String.raw`\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:?\d\d)`;
const COLOUR = String.raw`(?:\x1b\[[\d;]*m)*`;
const FORMS = [
  // CRI, the log files of Kubernetes: `TIME stdout F `. The tag P marks a partial line.
  String.raw`${TIME} (?<stream>stdout|stderr) (?<tag>[FP])(?::\S*)?(?: |$)`,
  // Compose: `web-1  | `, and kubectl: `[pod/web/app] `. Both may add a time.
  String.raw`(?:${COLOUR}[\w.@-]+ +\|${COLOUR}(?: |$)${COLOUR}|\[pod/\S+\] )(?:${TIME}(?: |$))?`,
  // Docker and kubectl with --timestamps. Nine decimals tell their time from that of syslog.
  String.raw`(?=\S+\.\d{9})${TIME}(?: |$)`,
  // Syslog, RFC 5424: `<34>1 TIME host app 12 id [a b="c"] `
  String.raw`<\d+>1 (?:\S+ ){5}(?:-|(?:\[(?:[^\]\\]|\\.)*\])+)(?: |$)`,
  // Syslog's files and journalctl: `Jan 31 08:00:00 host app[12]: `
  String.raw`(?:<\d+>)?(?:[A-Z][a-z]{2} [ \d]\d [\d:.]{8,}|${TIME}) [\w.-]+ [^\s{"]+:(?: +|$)(?:@cee: ?)?`,
];

/** Each pattern reads Latin-1, so that its length counts bytes. */
const KNOWN = String.raw`(?:${FORMS.join('|')})(?:\xef\xbb\xbf)*`;
const OTHER_TIME = `${TIME}(?: |$)`;
const BEFORE_TEXT = new RegExp(`^(?:${KNOWN}|${OTHER_TIME})`);
/** For unknown tools, any words before a JSON object count as a prefix too, unless a known prefix matches. */
const BEFORE_JSON = new RegExp(String.raw`^(?:${KNOWN}|(?=[^{"]*\w)[^{"]*(?=\{\s*["}])|${OTHER_TIME})`);

/** True if a line seems to be a JSON object behind a prefix. */
export function hasPrefix(line: string): boolean {
  const prefix = BEFORE_JSON.exec(line.slice(0, PREFIX_BYTES_MAX));
  return prefix !== null && /^\s*\{\s*"/.test(line.slice(prefix[0].length));
}

/** A message of which only the first parts have come. */
interface Message {
  readonly line: number;
  readonly parts: Buffer[];
  bytes: number;
}

/** A line without a prefix stays as it is. Partial lines are joined per stream, since stdout and stderr interleave. */
export async function* withoutPrefixes(chunks: LineChunks, isJson: boolean, isSealed: boolean): LineChunks {
  const pattern = isJson ? BEFORE_JSON : BEFORE_TEXT;
  const open = new Map<string | undefined, Message>();
  let offset: number | undefined;
  for await (const chunk of chunks) {
    const finished: Message[] = [];
    let tooLong: Message | undefined;
    for (let index = 0; index < chunk.lines.length && tooLong === undefined; index++) {
      const text = chunk.text(index);
      const prefix = pattern.exec(text.toString('latin1', 0, PREFIX_BYTES_MAX).replace(/\r$/, ''));
      const { stream, tag } = prefix?.groups ?? {};
      const message = open.get(stream) ?? { line: chunk.lines[index]!, parts: [], bytes: 0 };
      const rest = text.subarray(prefix?.[0].length);
      // Copy a partial line, because its chunk may be reused before the rest arrives.
      if (rest.length > 0) message.parts.push(tag === 'P' ? Buffer.from(rest) : rest);
      message.bytes += rest.length;
      open.delete(stream);
      if (message.bytes > FRAME_BYTES_MAX) tooLong = message;
      else if (tag === 'P') open.set(stream, message);
      else if (!message.parts.every(isBlank)) finished.push(message);
    }
    offset ??= chunk.firstOffset;
    const messages = chunkOf(finished, offset);
    chunk.release();
    if (finished.length > 0) yield messages;
    offset += finished.length;
    if (tooLong !== undefined) refuse('too_large', tooLongText(tooLong.line));
  }
  const [cut] = open.values();
  if (cut !== undefined && isSealed)
    refuse('source_corrupt', `The message that begins in line ${cut.line} is cut off.`);
}

function isBlank(bytes: Buffer): boolean {
  return bytes.every((byte) => byte === 0x20 || byte === 0x09 || byte === 0x0d);
}
