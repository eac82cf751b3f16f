/**
 * Starts the service of `winnow ui` for `winnow mcp`, but without a port, a Kafka proxy or a catalog. Its only key
 * stays in this process, and covers only the inputs.
 */
import { randomBytes } from 'node:crypto';
import { readableBrokers } from '../../config/load.js';
import { refuse } from '../../core/error-codes.js';
import { startService } from '../../app/service.js';
import { configFileOf } from '../admin/config-options.js';
import { plainLog } from '../ui/plain-log.js';
import { servedFiles } from '../ui/served-files.js';
import { visitBroker } from '../ui/ui-cluster.js';
import { type ServingCommand, type UiArguments, type UiConfig, uiConfigOf } from '../ui/ui-config.js';
import { callClient } from './call-client.js';
import { fetchInProcess } from './fetch-in-process.js';
import type { ToolService } from './tool.js';

const STANDARD_INPUT = new Set<string | undefined>(['-', '/dev/stdin', '/dev/fd/0']);

const NO_INPUT = 'Name what the assistant may read: files, a folder, kafka://HOST:PORT, or a service with --address.';

const MCP: ServingCommand = {
  name: 'winnow mcp',
  // The current folder is no default, because an assistant may start its tools in the user's home.
  defaultInputs: (isConfigured) => (isConfigured ? [] : refuse('invalid_request', NO_INPUT)),
};

/** The service runs until the process ends. It needs no broker to start. */
export async function startOwnService(
  names: readonly string[],
  options: UiArguments,
  say: (text: string) => void,
): Promise<ToolService> {
  if ([...names, configFileOf(options)].some((name) => STANDARD_INPUT.has(name)))
    refuse('invalid_request', "Standard input carries the assistant's requests. Name a file instead.");
  if (names.some((name) => /^https?:\/\//.test(name)))
    refuse('invalid_request', 'For a running service, write --address before its URL.');
  const token = randomBytes(24).toString('base64url');
  const wanted = await uiConfigOf(names, options, token, MCP);
  checkLimits(wanted);
  const brokers = readableBrokers(wanted.config);
  const reading = new AbortController();
  try {
    const { stores, inputs } = servedFiles(wanted, options, reading.signal, say);
    const { kafka: _listener, catalog, ...rest } = wanted.config;
    const config = { ...rest, stores, brokers, catalog: { ...catalog, file: '', url: '' } };
    const { app } = await startService(config, { log: plainLog(say), inputs, hasPort: false });
    const address = { address: 'http://localhost', token, fetch: fetchInProcess(app.server) };
    return {
      clientFor: (signal) => callClient(address, signal),
      hasOtherEncoding: (one) => one.source.kind === 'store' && inputs?.hasOtherEncoding(one) === true,
      mayLackServers: wanted.hasAllClusters,
      visits: Object.entries(brokers).map(
        ([name, settings]) =>
          () =>
            visitBroker(name, settings, wanted.brokers),
      ),
    };
  } catch (thrown) {
    reading.abort();
    throw thrown;
  }
}

/** Refuses addresses that an API key's grants can't express exactly, since the assistant could then read more. */
function checkLimits({ brokers, files }: UiConfig): void {
  if (brokers.some(({ partition }) => partition !== undefined))
    refuse(
      'invalid_request',
      'An assistant can read all partitions of a topic. Leave the partition out of the address.',
    );
  // A `stream:` grant applies to every server, so another input's grant would open a stream of that name here too.
  const limited = brokers.find(({ hasStreams, stream }) => hasStreams && stream !== undefined);
  if (limited !== undefined && (files.length > 0 || brokers.some(({ url }) => url !== limited.url)))
    refuse(
      'invalid_request',
      `Beside files or another broker, the assistant can't be kept to ${limited.name}. Give that its own winnow mcp.`,
    );
}
