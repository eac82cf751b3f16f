/** `winnow login` and `winnow logout` (docs/operating/single-sign-on.md). Exit codes: 0 done, 2 not done. */
import { type Command, Option } from 'commander';
import { addressOption, tlsFileOptions } from '../admin/service-command.js';
import { addOptions } from '../help.js';

const EXAMPLES = `
Examples:
  winnow login https://winnow.example.com
  winnow login https://winnow.example.com --device

Commands that call this service then act as you, unless WINNOW_TOKEN or
WINNOW_TOKEN_FILE is set.`;

export function register(program: Command): void {
  addOptions(commandOf(program, 'login', 'Sign in to a service with single sign-on'), 'service', tlsFileOptions())
    .addOption(
      new Option('--device', 'show a code to enter on another device; the default without a browser').conflicts([
        'browser',
        'port',
      ]),
    )
    .option('--browser', 'use a browser, even if none is found here')
    // Many providers compare a redirect URI with its port, so the port is fixed.
    .option('--port <port>', 'the port on 127.0.0.1 that the browser returns to; 0 takes a free one', '17373')
    .option(
      '--client-id <id>',
      "another client than the console's; not if the service's audience is the console's client id",
    )
    .option('--scope <scopes>', "the scopes to ask for, in place of the console's and offline_access")
    .option('--yes', "don't ask before a sign-in or a token goes to another origin")
    .addHelpText('after', EXAMPLES)
    .action(async (url, options) => (await import('./login-run.js')).runLogin(url ?? options.address, options));
}

export function registerLogout(program: Command): void {
  commandOf(program, 'logout', 'Remove and revoke the tokens that login has stored')
    .addHelpText('after', '\nExamples:\n  winnow logout https://winnow.example.com')
    .action(async (url, options) => (await import('./login-run.js')).runLogout(url ?? options.address));
}

function commandOf(program: Command, name: string, description: string): Command {
  return program
    .command(name)
    .description(description)
    .argument('[url]', 'the service, in place of --address')
    .addOption(addressOption());
}
