/** Checks that a running service answers `winnow mcp`, and that its key limits what the assistant reads. */
import { ServiceError, WinnowError } from '../../client/errors.js';
import type { Winnow } from '../../client/winnow.js';
import { refuse } from '../../core/error-codes.js';
import type { ServiceArguments } from '../admin/service-command.js';
import { tlsOptions } from '../admin/service-tls.js';
import { tokenOption, unauthenticatedText } from '../admin/token-file.js';
import { callClient } from './call-client.js';
import type { ToolService } from './tool.js';

export async function runningService(given: ServiceArguments): Promise<ToolService> {
  const { address } = given;
  const { token } = tokenOption(given);
  const tls = await tlsOptions(address, given);
  const clientFor = (signal: AbortSignal): Winnow => callClient({ address, ...tls, ...(token && { token }) }, signal);
  const visit = async (): Promise<void> => {
    try {
      const winnow = clientFor(new AbortController().signal);
      await winnow.sources();
      if (token) await checkKeyIsEnforced(winnow);
    } catch (thrown) {
      if (!(thrown instanceof WinnowError)) throw thrown;
      if (thrown instanceof ServiceError && thrown.code === 'unauthenticated')
        refuse(thrown.code, unauthenticatedText(given, thrown.message));
      refuse(thrown.retryable ? 'unavailable' : 'invalid_request', thrown.message);
    }
  };
  return { clientFor, visits: [visit], mayHaveViews: true, ...(token && { check: checkKeyIsEnforced }) };
}

/** A service that was started without its keys ignores ours, and would show the assistant everything. */
async function checkKeyIsEnforced(winnow: Winnow): Promise<void> {
  if ((await winnow.me()).info.grants !== undefined) return;
  refuse(
    'invalid_request',
    "The service checks no keys, so yours wouldn't limit the assistant. Start the service with auth.keys_file. " +
      'Or, to let the assistant read everything, leave out the key.',
  );
}
