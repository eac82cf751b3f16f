/**
 * `npm run demo` shows the scan service at work, and checks every record that arrives. It needs only Node.
 *
 * It exits with 1 if a record differs or anything fails.
 */
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { checkGroups } from './groups.js';
import { showProxy } from './proxy.js';
import { nextCommands } from './next-commands.js';
import { say, tellStory } from './story.js';

const USAGE = `Usage: npm run demo -- [options]

  --orbit N      records in the topic
  --folder DIR   where the topic is written; it stays there for the commands that the demo suggests
  --webhooks N   also checks nine groups on three logs, one of which has N of GitHub's example webhooks
  --broker N     begins with a view of N records on a real Kafka broker, which needs Java
  --ui           opens the console on these records instead, until Ctrl-C; with --no-open it only prints the URL`;

const WITHOUT_BROKER = `
"npm run demo -- --ui" opens the console. "npm run demo -- --broker 20000" shows a Kafka
consumer that reads a filtered view of a topic, which needs Java and Maven.`;

// The reader of the output may stop early, as `| head` does. The demo then still stops what it has started.
process.stdout.on('error', (fault: NodeJS.ErrnoException) => {
  if (fault.code !== 'EPIPE') throw fault;
});

try {
  const { values: options } = parseArgs({
    options: {
      orbit: { type: 'string', default: '10000' },
      folder: { type: 'string', default: fileURLToPath(new URL('../../demo', import.meta.url)) },
      webhooks: { type: 'string', default: '0' },
      broker: { type: 'string', default: '0' },
      ui: { type: 'boolean', default: false },
      'no-open': { type: 'boolean', default: false },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  if (options.help) {
    console.log(USAGE);
    process.exit(0);
  }
  const records = countOf('orbit', options.orbit, 1);
  const webhooks = countOf('webhooks', options.webhooks, 0);
  const brokerRecords = countOf('broker', options.broker, 0);
  const folder = resolve(options.folder);
  if (options.ui) await showConsole(records, !options['no-open']);
  if (brokerRecords > 0) await showProxy(brokerRecords);
  await tellStory(folder, records);
  if (webhooks > 0) await checkGroups(records, webhooks);
  if (brokerRecords === 0) console.log(WITHOUT_BROKER);
  say('The demo has stopped its service. Try next:', nextCommands(folder));
} catch (thrown) {
  console.error(`The demo failed: ${reasonOf(thrown)}`);
  process.exitCode = 1;
}

/** Ends the process, because a client whose server is gone would go on trying. */
async function showConsole(records: number, opensBrowser: boolean): Promise<never> {
  const { runConsoleDemo } = await import('./console.js');
  const use = (url: string): Promise<void> => {
    console.log(`\nThe console is at ${url}\n`);
    return new Promise((stop) => process.on('SIGINT', () => stop()).on('SIGTERM', () => stop()));
  };
  await runConsoleDemo({ records, opensBrowser, use });
  process.exit(0);
}

function countOf(option: string, text: string, min: number): number {
  if (/^\d+$/.test(text) && Number(text) >= min) return Number(text);
  throw new Error(`--${option} takes a number of records, ${min} or more, but got "${text}".`);
}

/** Adds the causes, because `fetch` itself only says "fetch failed". */
function reasonOf(thrown: unknown): string {
  if (!(thrown instanceof Error)) return String(thrown);
  return thrown.cause === undefined ? thrown.message : `${thrown.message} (${reasonOf(thrown.cause)})`;
}
