/** Tells the user of a slow search of a topic what would be faster. */
import { shellWord } from '../../../core/shell-word.js';
import type { SearchStatus } from '../../../search/query.js';
import type { GrepLog } from './search.js';
import type { GrepRun } from './shared.js';

/** Advice comes after this long. By then the speed is stable, and restarting with other flags still saves time. */
const SLOW_MS = 5000;

/** Until then, a search of a very distant broker still gains speed from new connections. */
const OPENING_MS = 15_000;

/** The advice about a distant broker is given only if more than this is left. */
const LONG_WAIT_MS = 60_000;

/** Matches `record.key == "text"`, without escapes, as the whole expression or as an operand of `&&`. */
const KEY_TEST = /(?:^|&&)\s*record\.key\s*==\s*(?:"([^"\\]+)"|'([^'\\]+)')\s*(?:&&|$)/;

const DISTANT =
  'The broker is far away, and over a minute is left. A service beside it is faster (--address), ' +
  'and so is a broker with socket.send.buffer.bytes=-1.';

export function slowSearchNote(run: GrepRun, log: GrepLog, status: SearchStatus, tookMs: number): string | undefined {
  const { options, question, search, remote } = run;
  if (tookMs < SLOW_MS || options.follow === true || log.broker === undefined) return undefined;
  const text = question.filter.filter_text;
  const mayNarrow = question.key === undefined && !question.isInverted && log.partitions === undefined;
  const [, key = undefined, quoted = key] = (mayNarrow && !/\|\||\?|!\s*\(/.test(text) && KEY_TEST.exec(text)) || [];
  if (quoted !== undefined)
    return `To read the partitions that usually hold this key first, add --key ${shellWord(quoted)}`;
  const leftMs = tookMs < OPENING_MS ? 0 : tookMs / (status.shareExamined || 1) - tookMs;
  const { hasLongRoundTrip, byteRate } = remote ? {} : search.engine.runner.logs.of(log);
  return hasLongRoundTrip === true && byteRate === undefined && leftMs > LONG_WAIT_MS ? DISTANT : undefined;
}
