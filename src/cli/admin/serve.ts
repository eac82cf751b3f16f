/**
 * `winnow serve` runs the service until it gets a signal (docs/contract/scan-protocol.md §5).
 *
 * It prints one JSON line with its address when it is ready, and on a terminal also its links. SIGTERM and SIGINT end
 * running scans with a valid page and exit with 0 within the grace period. SIGUSR2 reloads keys, groups and changed
 * files. An invalid configuration or an address in use exits with 2.
 */
import { statSync } from 'node:fs';
import type { Command } from 'commander';
import type { GivenSettings } from '../../config/given.js';
import type { Config } from '../../config/load.js';
import { refuse } from '../../core/error-codes.js';
import { SHUTDOWN_GRACE_MS } from '../../core/limits/service-limits.js';
import { portTrouble } from '../../core/port-trouble.js';
import type { Logger } from '../../server/http/log.js';
import type { Service } from '../../app/service.js';
import { messageOf, STANDARD_OUTPUT } from '../command-output.js';
import {
  catalogOption,
  type ConfigArguments,
  configFileOf,
  configOption,
  kafkaOption,
  readGiven,
  registryOption,
} from './config-options.js';

/** Exit code when the service could not start. */
const EXIT_NOT_STARTED = 2;

/** The signal that reloads the keys. It isn't SIGHUP, which ends the service like any program in a terminal. */
const RENEW_SIGNAL = 'SIGUSR2';

const EXAMPLE = `
Examples, in front of a Kafka broker, and with a folder of logs as the store "data":
  winnow serve --kafka localhost:9092 --catalog catalog.db
  WINNOW_STORES_DATA=$PWD/logs WINNOW_HTTP_PORT=7373 winnow serve --catalog catalog.db

Other users can see command lines. Put a URL with a password in WINNOW_KAFKA_BROKER, WINNOW_CATALOG_URL or
WINNOW_SCHEMAS_REGISTRY_URL.`;

export function register(program: Command): void {
  program
    .command('serve')
    .description('run the HTTP service, and with --kafka the proxy for Kafka consumers')
    .addOption(configOption())
    .addOption(kafkaOption())
    .addOption(catalogOption())
    .addOption(registryOption())
    .addHelpText('after', EXAMPLE)
    .action(serve);
}

async function serve(options: ConfigArguments): Promise<void> {
  // Register the SIGUSR2 handler first, because the signal kills a process that has no handler.
  const startRenewing = queueRenewals();
  // Loaded here, so that the other commands do not pay for the network and the router.
  const [{ stackWithoutMessage, openLog }, { configFrom }, { startService }, { default: closeWithGrace }] =
    await Promise.all([
      import('../../server/http/log.js'),
      import('../../config/load.js'),
      import('../../app/service.js'),
      import('close-with-grace'),
    ]);
  let given: GivenSettings;
  let config: Config;
  try {
    given = await readGiven(options);
    config = configFrom(given);
    if (options.kafka !== undefined && config.catalog.file === '' && config.catalog.url === '')
      refuse('invalid_request', '--kafka needs a catalog to keep views and filters in. Add --catalog catalog.db');
  } catch (thrown) {
    STANDARD_OUTPUT.error(`winnow: ${messageOf(thrown)}`);
    process.exitCode = EXIT_NOT_STARTED;
    return;
  }
  const log = openLog(config.log.level);
  // A broken output stream must not end the service. Workers write to standard error, and the address goes to standard
  // output. So remove the handler that makes other `winnow` commands exit when standard output fails.
  process.stderr.on('error', () => undefined);
  process.stdout
    .removeAllListeners('error')
    .on('error', (fault) => log.error({ fault: stackWithoutMessage(fault) }, 'standard output is lost'));
  try {
    const service = await startService(config, { log, given });
    startRenewing(async () => {
      await service.renewAccess(async () => (isPiped(configFileOf(options)) ? given : readGiven(options)));
      await service.renewFiles();
    });
    const delay = Math.max(config.http.drain_time, config.kafka?.handover_time ?? 0) + SHUTDOWN_GRACE_MS;
    closeWithGrace({ delay, logger: false, skip: [RENEW_SIGNAL] }, async ({ err, signal }) => {
      if (err !== undefined) log.error({ fault: stackWithoutMessage(err) }, 'fatal fault');
      else log.info({ signal }, 'shutting down');
      if (signal === 'SIGTERM') await service.handOver();
      // `delay` includes time for the handover. If that ended early, still allow only the grace period from here.
      setTimeout(() => process.exit(1), SHUTDOWN_GRACE_MS).unref();
      await service.close();
      await log.flush();
    });
    const line = { msg: 'listening', address: service.address, kafka: service.kafkaAddress };
    process.stdout.write(`${JSON.stringify(line)}\n`);
    if (process.stderr.isTTY) {
      // Flush the startup log first, so that the links are printed below it.
      await log.flush();
      const { whyNoConsole } = await import('../../server/http/console-page.js');
      process.stderr.write(linksText(service, config, whyNoConsole()));
    }
  } catch (thrown) {
    await notStarted(log, thrown);
  }
}

function linksText({ linkAddress: address, kafkaAddress }: Service, config: Config, noConsole?: string): string {
  const links = [
    ...(config.console.enabled ? [`Console   ${noConsole ?? `${address}/console/`}`] : []),
    `HTTP API  ${address}/docs`,
    `Metrics   ${address}/metrics`,
    ...(kafkaAddress === undefined ? [] : [`Kafka     ${kafkaAddress}`]),
  ];
  return `\nWinnow is running. Press Ctrl-C to stop.\n  ${links.join('\n  ')}\n\n`;
}

/** True if the configuration comes from a pipe. A reload would read it as an empty file, and drop its API keys. */
function isPiped(file: string | undefined): boolean {
  return file === '-' || (file !== undefined && statSync(file, { throwIfNoEntry: false })?.isFile() === false);
}

/** Reloads the keys. It must not reject. */
type Renew = () => Promise<void>;

/**
 * Listens for the reload signal. Signals are queued until the returned function is called with the reload callback.
 * Reloads run one at a time, so that a slow read of an old file can't bring back a key that a newer file removed.
 */
function queueRenewals(): (renew: Renew) => void {
  let start!: (renew: Renew) => void;
  let queue = new Promise<Renew>((resolve) => {
    start = resolve;
  });
  process.on(RENEW_SIGNAL, () => {
    queue = queue.then(async (renew) => {
      await renew();
      return renew;
    });
  });
  return start;
}

async function notStarted(log: Logger & { flush(): Promise<void> }, thrown: unknown): Promise<void> {
  const cause = thrown instanceof Error && thrown.cause !== undefined ? `: ${messageOf(thrown.cause)}` : '';
  const fault = portTrouble(thrown, 'http.port (WINNOW_HTTP_PORT)') ?? `${messageOf(thrown)}${cause}`;
  log.error({ fault }, 'the service could not start');
  await log.flush();
  process.exitCode = EXIT_NOT_STARTED;
}
