/**
 * `npm run test:setup`, which `npm test` runs too: gets everything that the tests need and `npm ci` doesn't bring.
 * It prints every command before it runs it, and does nothing if all is there.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findOnPath, findPgBouncer, findPostgres, hasJdk, outputOf } from '../support/installed.js';
import { fetchKafkaCommand, KAFKA_VERSION, kafkaFolder } from '../support/kafka-broker.js';
import { installPrograms, type Machine, type Program, SetupError } from './install-programs.js';

/** Written after the last jar, so that a download that broke off is done again. */
const KAFKA_FETCHED = join(kafkaFolder(KAFKA_VERSION), 'fetched');

const machine: Machine = {
  isRoot: process.getuid?.() === 0,
  hasCommand: (name) => findOnPath(name) !== undefined,
  offersPackage: (name) => Boolean(outputOf('apt-cache', 'show', name)),
  missingPrograms() {
    const missing: Program[] = [];
    if (findPostgres() === undefined) missing.push('postgres');
    if (findPgBouncer() === undefined) missing.push('pgbouncer');
    if (!hasJdk()) missing.push('jdk');
    if (!existsSync(KAFKA_FETCHED) && !machine.hasCommand('mvn')) missing.push('maven');
    if (!['curl', 'jq', 'openssl'].every(machine.hasCommand)) missing.push('tools');
    if (!['c++', 'make', 'python3'].every(machine.hasCommand) && !hasDrivers()) missing.push('compiler');
    return missing;
  },
  say: (text) => console.log(text),
  run(command) {
    console.log(`$ ${command.join(' ')}`);
    return spawnSync(command[0]!, command.slice(1), { stdio: 'inherit' }).status === 0;
  },
};

/** The catalog's drivers are optional dependencies, so npm silently leaves out one that it can't build. */
function hasDrivers(): boolean {
  return outputOf(process.execPath, '-e', 'require("pg"); require("better-sqlite3")(":memory:")') !== undefined;
}

function installDrivers(): void {
  machine.say('The tests need the packages better-sqlite3 and pg, and one of them does not load. Installing again.');
  if (machine.run(['npm', 'ci', '--include=optional', '--foreground-scripts']) && hasDrivers()) return;
  throw new SetupError('npm could not install better-sqlite3 and pg. Fix what it reports above, then try again.');
}

function fetchKafka(): void {
  machine.say(`Fetching Kafka ${KAFKA_VERSION} (about 45 MB) into ${kafkaFolder(KAFKA_VERSION)}.`);
  if (!machine.run(fetchKafkaCommand(KAFKA_VERSION))) {
    throw new SetupError('Maven could not fetch Kafka. If you need a proxy or mirror, set it in ~/.m2/settings.xml.');
  }
  writeFileSync(KAFKA_FETCHED, '');
}

try {
  installPrograms(machine);
  if (!hasDrivers()) installDrivers();
  if (!existsSync(KAFKA_FETCHED)) fetchKafka();
} catch (thrown) {
  if (!(thrown instanceof SetupError)) throw thrown;
  console.error(`\n${thrown.message}`);
  process.exitCode = 1;
}
