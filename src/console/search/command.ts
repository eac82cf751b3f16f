/**
 * Formats a search as a `winnow grep` or `curl` command.
 *
 * Invariant: a command selects the search's records, and holds no secret. If grep can't, `grepOf` says why not.
 */
import type { Source } from '../../client/client.js';
import { pathPart } from '../../api/service-path.js';
import { commandText, shellWord } from '../../core/shell-word.js';
import { searchedText } from '../cel/literals.js';
import { operandOf } from '../cel/parts.js';
import { escapeOf } from '../records/hidden.js';
import type { SearchQuery } from './question.js';

export interface GrepSetting {
  readonly source: Source | undefined;
  /** True if the search names a view. */
  readonly hasView: boolean;
  /** True if a topic of the source has a comma in its name, so that a list such as `a,b` may be misread. */
  readonly hasComma: boolean;
  /** The address of Winnow's Kafka proxy, if a command can read the view there without a login or a certificate. */
  readonly proxy: string | undefined;
  /** The service's address, and the parts (broker or store, stream) that precede a topic's name in a command for it. */
  readonly service: { readonly address: string; readonly path: readonly string[] };
  readonly isLive: boolean;
}

export function grepOf(question: SearchQuery, setting: GrepSetting): { line: string } | { whyNot: string } {
  const { filter, partitions, offsets, key, latest, since, until, order, topics = [question.source.topic!] } = question;
  const { source, service, isLive } = setting;
  const server = serverOf(question, setting);
  if (latest && offsets?.end !== undefined) return { whyNot: "It can't take the latest records up to an offset." };
  if (filter.cel_version === 1) return { whyNot: "It can't run a filter with cel_version 1." };
  // Without a list, each topic is an argument of its own. Patterns can't be: a topic that fits two is printed twice.
  const mayJoin = !setting.hasComma || (topics.length === 1 && !(topics[0]!.includes(',') && topics[0]!.includes('*')));
  if (!mayJoin && topics.some((name) => name.includes('*')))
    return { whyNot: "It can't take these patterns, because a topic's name has a comma." };

  const conditions = [
    ...(partitions ? [`record.partition in [${partitions.join(', ')}]`] : []),
    ...(offsets?.start === undefined ? [] : [`record.offset >= ${offsets.start}`]),
    ...(offsets?.end === undefined ? [] : [`record.offset < ${offsets.end}`]),
  ];
  const own = String(filter.filter);
  const operands = own === 'true' ? conditions : [...conditions, operandOf(own)];
  const expression = conditions.length === 0 ? own : operands.join(' && ');
  // No argument can hold a zero byte, but CEL has an escape for it.
  const text = searchedText(expression).includes('\0') ? '' : searchedText(expression);
  const options = [
    isLive ? '--follow' : order === 'newest' && '--newest',
    key && `--key=${shellWord(key)}`,
    latest && '--latest',
    since && `--since ${since.toISOString()}`,
    until && `--until ${until.toISOString()}`,
    filter.codec && `--codec ${shellWord(filter.codec)}`,
    server === undefined
      ? `--address ${shellWord(service.address)}`
      : source?.schema_registry && `--schema-registry ${shellWord(source.schema_registry)}`,
  ].filter((option) => typeof option === 'string');
  const inputs = (mayJoin ? [topics] : topics.map((name) => [name])).map((list) =>
    server === undefined
      ? [...service.path, list.join(',')].map(pathPart).join('/')
      : addressOf(server, question.source.stream, list),
  );
  const names = [text || expression, ...inputs];
  return { line: commandText(text ? 'winnow grep -iF' : 'winnow grep', names, ...options) };
}

/** Returns where a command can read the records itself. Undefined if it must ask the service. */
export function serverOf({ topics }: SearchQuery, { source, hasView, proxy }: GrepSetting): string | undefined {
  if (!hasView || source?.address === undefined) return source?.address;
  // Only the service reads views and topics in one search.
  return topics === undefined ? proxy : undefined;
}

function addressOf(server: string, stream: string, topics: readonly string[]): string {
  const path = `${server.startsWith('iggy') ? `/${encodeURIComponent(stream)}` : ''}/${topics.map(encodeURIComponent).join(',')}`;
  return server.replace(/\/?(?=\?|$)/, () => path);
}

/** Writes the request to the service at `address`. */
export function curlOf({ filter, since, until, ...rest }: SearchQuery, address: string, needsToken: boolean): string {
  const { filter: filter_text, ...options } = filter;
  const micros = (time: Date | undefined): object | undefined => time && { timestamp: time.getTime() * 1000 };
  const body = JSON.stringify({ ...rest, ...options, filter_text, since: micros(since), until: micros(until) });
  // Escape all but printable ASCII: a terminal acts on some other characters, and some hide the text around them.
  const plain = body.replaceAll(/[^ -~]/g, escapeOf);
  return [
    `curl -sSNg ${shellWord(`${address}/v1/search`)}`,
    ...(needsToken ? ['-H "authorization: Bearer $WINNOW_TOKEN"'] : []),
    "-H 'content-type: application/json'",
    `-d ${shellWord(plain)}`,
  ].join(' \\\n  ');
}
