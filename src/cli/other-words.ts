/**
 * Suggests Winnow's equivalent of other tools' commands and flags. Commander's own guess goes by spelling, and would
 * answer `winnow search` with "serve" instead of "grep".
 */

/** Each suggestion, with the unknown words that trigger it. `view add` means the word `add` after `winnow view`. */
const ANSWERS: readonly (readonly [answer: string, words: readonly string[]])[] = [
  ['Did you mean grep?', ['search', 'find', 'query', 'cat', 'consume']],
  ['Did you mean grep --follow?', ['tail']],
  ['Did you mean serve?', ['start', 'run']],
  ['Did you mean ui?', ['console', 'web']],
  ['Did you mean topics, or view list?', ['list', 'ls']],
  ['Did you mean view create?', ['create']],
  ['Did you mean view list, or kafka check?', ['status']],
  ['Did you mean --version?', ['version']],
  ['Did you mean create?', ['view add', 'view new']],
  ['Did you mean show?', ['view get', 'view describe', 'view status']],
  ['Did you mean change?', ['view update', 'view edit', 'view alter']],
  ['Did you mean undo?', ['view revert', 'view rollback', 'view restore']],
  ['Did you mean rewind?', ['view reset', 'view replay', 'view seek']],
  ['Did you mean history?', ['view log', 'view revisions']],
  ['Did you mean delete?', ['view remove', 'view rm', 'view drop']],
  ['The expression needs no flag: winnow grep EXPRESSION INPUT', ['grep --where', 'grep --filter', 'grep -e']],
  [
    'A topic is an input: winnow grep EXPRESSION kafka://HOST:PORT/TOPIC',
    ['grep --topic', 'grep --kafka', 'grep -b', 'grep -t', 'grep --bootstrap-server'],
  ],
  ['The broker needs no flag: winnow topics kafka://HOST:PORT', ['topics --bootstrap-server', 'topics -b']],
  [
    'For a client.properties, give --command-config. For a TOML file with named clusters, set WINNOW_CONFIG.',
    ['grep --config', 'grep --consumer.config', 'topics --config', 'fields --config'],
  ],
  [
    "Name the place in the expression: winnow grep 'record.partition == 0 && record.offset == 42' INPUT",
    ['grep --offset', 'grep --offsets', 'grep --partition', 'grep --partitions', 'grep -p'],
  ],
  [
    "For a time, give --since. For an offset: winnow grep 'record.offset >= 42' INPUT",
    ['grep --from', 'grep --from-offset'],
  ],
  [
    "For a time, give --until. For an offset: winnow grep 'record.offset <= 42' INPUT",
    ['grep --to', 'grep --to-offset'],
  ],
  ['Leave it out: a search starts at the beginning.', ['grep --from-beginning']],
  [
    'The address is a setting: WINNOW_HTTP_HOST=127.0.0.1 WINNOW_HTTP_PORT=7474 winnow serve',
    ['serve --port', 'serve -p', 'serve --host', 'serve --listen'],
  ],
];

/** Replaces the guess in the parser's `error`, if we know better. `first` is the first word of the command line. */
export function withWordMeant(error: string, first: string): string {
  const [line, word] = /^error: unknown (?:command|option) '([^'=]*).*/.exec(error) ?? [];
  const given = word === first ? word : `${first} ${word}`;
  const [answer] = ANSWERS.find(([, words]) => words.includes(given)) ?? [];
  return answer === undefined ? error : `${line}\n(${answer})\n`;
}
