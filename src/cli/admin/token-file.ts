/** Chooses the token of a command that calls a service. A file is read for each request, so that it can be renewed. */
import { resolve } from 'node:path';
import type { WinnowOptions } from '../../client/connection.js';
import { WinnowError } from '../../client/errors.js';
import { readSecretFile } from '../../config/secret-file.js';
import { WALL_CLOCK } from '../../core/clock.js';
import { refuse } from '../../core/error-codes.js';
import { LoginFile } from '../login/login-file.js';

interface TokenArguments {
  readonly address: string;
  readonly token?: string;
  readonly tokenFile?: string;
}

/** Returns the client's `token` option. An empty variable, as in `WINNOW_TOKEN= winnow`, counts as unset. */
export function tokenOption({ address, token, tokenFile }: TokenArguments): Pick<WinnowOptions, 'token'> {
  if (!tokenFile) return token ? { token } : loginOption(address);
  if (token)
    refuse('invalid_request', 'Give either --token (WINNOW_TOKEN) or --token-file (WINNOW_TOKEN_FILE), not both.');
  let wasRead = false;
  const read = (): string => {
    const text = readSecretFile(resolve(tokenFile));
    if (typeof text !== 'string') {
      // If the file could be read before, it is probably being replaced, so let the client retry.
      const message = `--token-file (WINNOW_TOKEN_FILE): ${text.fault}.`;
      throw new WinnowError(wasRead ? 'unavailable' : 'invalid_request', message, { retryable: wasRead });
    }
    wasRead = true;
    return text;
  };
  return { token: read };
}

function loginOption(address: string): Pick<WinnowOptions, 'token'> {
  const file = LoginFile.of(address);
  if (!file?.exists) return {};
  const current = async (): Promise<string> => {
    const { bearer, renewAtMs } = file.read();
    return WALL_CLOCK.unixMs() < renewAtMs ? bearer : (await import('../login/renewal.js')).renewedToken(file);
  };
  const advise = (thrown: WinnowError): never => {
    if (thrown.code === 'unauthenticated') thrown.message += ` Sign in again: ${file.command}`;
    throw thrown;
  };
  return { token: () => current().catch(advise) };
}

/** Says what to do about a service's 401, whose text is `message`. */
export function unauthenticatedText({ address, token, tokenFile }: TokenArguments, message: string): string {
  const file = LoginFile.of(address);
  if (token || tokenFile) {
    const given = token ? '--token (WINNOW_TOKEN)' : '--token-file (WINNOW_TOKEN_FILE)';
    return file?.exists ? `${message} To use your stored tokens, leave out ${given}.` : message;
  }
  if (file?.exists) return `${message} Sign in again: ${file.command}`;
  const signOn = file === undefined ? '' : ` With single sign-on, run: ${file.command}`;
  return `Authentication is required. Set WINNOW_TOKEN to an API key or token.${signOn}`;
}
