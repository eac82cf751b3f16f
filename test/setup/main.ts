/**
 * `npm run test:setup`: gets everything that the suites other than `npm test` need and `npm ci` doesn't bring.
 * It prints every command before it runs it, and does nothing if all is there. With `TEST_SUITE=release` it also
 * gets the heavy Kafka clients, Kafka's commands, the older broker, Debezium, DuckDB, Kubernetes, the generators
 * of OpenAPI clients, Buildah and Prometheus's node exporter.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { testSuite } from '../support/fuzz-mode.js';
import {
  findChromium,
  findHaproxy,
  findNginx,
  findNodeExporter,
  findOnPath,
  findPgBouncer,
  findPostgres,
  hasJdk,
  hasMaven,
  hasNssWrapper,
  hasPython,
  namesNewGo,
  outputOf,
} from '../support/installed.js';
import { HELM } from './conda.js';
import { type Download, TOOL_SETTINGS } from './download.js';
import { downloads } from './downloads.js';
import { installPrograms, type Machine, type Program, SetupError } from './install-programs.js';

/** This file is written last, so that a download that broke off is done again. It holds the digest of the sources. */
const FETCHED = 'fetched';

const machine: Machine = {
  isRoot: process.getuid?.() === 0,
  hasCommand: (name) => findOnPath(name) !== undefined,
  offersPackage: (name) => Boolean(outputOf('apt-cache', 'show', name)),
  offersNewGo: () => namesNewGo(outputOf('apt-cache', 'show', '--no-all-versions', 'golang-go')),
  missingPrograms() {
    const missing: Program[] = [];
    if (findPostgres() === undefined) missing.push('postgres');
    if (findPgBouncer() === undefined) missing.push('pgbouncer');
    if (!hasJdk()) missing.push('jdk');
    const tools = new Set(missingDownloads().map(({ tool }) => tool));
    if (tools.has('Maven') && !hasMaven()) missing.push('maven');
    if (tools.has('pip') && !hasPython()) missing.push('pip');
    if (tools.has('Go') && !namesNewGo(outputOf('go', 'version'))) missing.push('go');
    if (findChromium() === undefined) missing.push('chromium');
    if (!machine.hasCommand('kcat')) missing.push('kcat');
    if (!['curl', 'jq', 'openssl'].every(machine.hasCommand)) missing.push('tools');
    if (!['prometheus', 'promtool'].every(machine.hasCommand)) missing.push('prometheus');
    if (testSuite === 'release' && findNodeExporter() === undefined) missing.push('prometheus-node-exporter');
    if (process.platform === 'linux' && !machine.hasCommand('systemd-analyze')) missing.push('systemd');
    if (process.platform === 'linux' && testSuite === 'release' && !hasNssWrapper()) missing.push('nssWrapper');
    if (process.platform === 'linux' && findHaproxy() === undefined) missing.push('haproxy');
    if (process.platform === 'linux' && findNginx() === undefined) missing.push('nginx');
    if (
      process.platform === 'linux' &&
      testSuite === 'release' &&
      !['buildah', 'newuidmap', 'ip'].every(machine.hasCommand)
    )
      missing.push('buildah');
    if (tools.has('micromamba') && !machine.hasCommand('micromamba')) {
      const lacksOnlyHelm = missingDownloads().every((one) => one.tool !== 'micromamba' || one === HELM);
      missing.push(lacksOnlyHelm ? 'helm' : 'micromamba');
    }
    return missing;
  },
  say: (text) => console.log(text),
  run(command) {
    console.log(`$ ${command.join(' ')}`);
    return spawnSync(command[0]!, command.slice(1), { stdio: 'inherit' }).status === 0;
  },
};

function missingDownloads(): Download[] {
  return downloads().filter(({ folder, sources }) => {
    const mark = join(folder, FETCHED);
    return !existsSync(mark) || readFileSync(mark, 'utf8') !== digestOf(sources);
  });
}

function digestOf(sources: readonly string[] = []): string {
  return sources.map((file) => createHash('sha256').update(readFileSync(file)).digest('hex')).join('\n');
}

function download({ what, tool, folder, sources, commands }: Download): void {
  machine.say(`Fetching ${what} into ${folder}.`);
  rmSync(folder, { recursive: true, force: true });
  if (!commands.every(machine.run)) {
    throw new SetupError(
      `${tool} could not fetch ${what}. If you need a proxy or mirror, set it in ${TOOL_SETTINGS[tool]}.`,
    );
  }
  writeFileSync(join(folder, FETCHED), digestOf(sources));
}

try {
  installPrograms(machine);
  for (const missing of missingDownloads()) download(missing);
} catch (thrown) {
  if (!(thrown instanceof SetupError)) throw thrown;
  console.error(`\n${thrown.message}`);
  process.exitCode = 1;
}
