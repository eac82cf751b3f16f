/**
 * No command refuses an option that its help lists. The sweep takes its commands and options from the program, so a new
 * one is covered. A command may fail for another reason here, such as a group that doesn't exist.
 */
import type { Command, Option } from 'commander';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { readConfig } from '../../../src/cli/admin/config-options.js';
import { newProgram } from '../../../src/cli/program.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { fuzzSample } from '../../support/fuzz-mode.js';
import { serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { runHere } from '../run-here.js';

const PROGRAM = await newProgram();

const home = process.cwd();
let broker: AdminBroker;
let service: TestService;
let removeCatalog: () => Promise<void>;

beforeAll(async () => {
  broker = await AdminBroker.start();
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  service = await serviceWith(broker.env, { catalog });
  const folder = newFolder();
  writeUnder(folder, 'lines', '{"a":1}\n');
  process.chdir(folder);
  vi.stubEnv('WINNOW_ADDRESS', service.address);
});
afterAll(async () => {
  vi.unstubAllEnvs();
  process.chdir(home);
  await stopServices();
  await removeCatalog();
  broker.stop();
  removeFolders();
});

/** These run until they are stopped. They hand all their options to the configuration, which is tested below. */
const ENDLESS = ['serve', 'ui', 'mcp', 'grep --follow', 'scan --follow'];

/** By the name of an argument, or of an option's value. Any other gets `1`. */
function valueOf(name: string): string {
  const values = { expression: 'a == 1', url: service.address, broker: broker.address, folder: '.', time: '1d' };
  return Reflect.get(values, name) ?? (/^(files?|inputs?|source)$/.test(name) ? 'lines' : '1');
}

function wordsOf({ long, flags, argChoices }: Option): string[] {
  const name = /<(.+)>/.exec(flags)?.[1];
  return name === undefined ? [long!] : [long!, argChoices?.[0] ?? valueOf(name)];
}

function leavesOf(command: Command, path: readonly string[]): [string, Command][] {
  if (command.commands.length === 0) return [[path.join(' '), command]];
  return command.commands.flatMap((one) => leavesOf(one, [...path, one.name()]));
}

const ALL = leavesOf(PROGRAM, [])
  .filter(([path]) => !ENDLESS.includes(path))
  .flatMap(([path, command]) => {
    const listed = command.createHelp().visibleOptions(command);
    return listed.map((option) => ({ name: `${path} ${option.long}`, path, command, option }));
  })
  .filter(({ name, option }) => option.long !== '--help' && !ENDLESS.includes(name));

/** A service has its own registry, so the quick suite always tries these. The release suite tries all. */
const OF_REGISTRY = ALL.filter(({ name }) => /^(view|group|filter|index) .* --schema-(registry|id-bytes)$/.test(name));

it.each([...new Set([...fuzzSample(ALL), ...OF_REGISTRY])])('winnow takes $name', async ({ path, command, option }) => {
  const needed = command.options.filter(({ long, mandatory }) => mandatory || long!.endsWith('where'));
  const operands = command.registeredArguments
    .filter((one) => one.required || path === 'grep' || /^(files|inputs)$/.test(one.name()))
    .map((one) => one.argChoices?.[0] ?? valueOf(one.name()));
  const words = [...path.split(' '), ...operands, ...[...needed, option].flatMap(wordsOf)];
  const { error } = await runHere(words).catch((thrown: Error) => ({ error: thrown.message }));
  expect(error).not.toMatch(
    new RegExp(`(Leave out|unknown option) '?${option.long}\\b(?!-)|${option.long} is (only|not)`),
  );
});

it('a command that sends its filter says where the registry goes instead', async () => {
  const words = 'view create v --topic t --where true --schema-registry'.split(' ');
  expect((await runHere([...words, service.address])).error).toContain('give it to winnow serve');
});

it('serve takes --schema-registry, over the variable', async () => {
  vi.stubEnv('WINNOW_SCHEMAS_REGISTRY_URL', `${service.address}/other`);
  const serve = PROGRAM.commands.find((command) => command.name() === 'serve')!;
  expect(serve.parseOptions(['--schema-registry', service.address]).unknown).toEqual([]);
  expect((await readConfig(serve.opts())).schemas.registry?.url).toBe(service.address);
});
