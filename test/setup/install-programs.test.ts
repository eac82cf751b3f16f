/** What the set-up finds, installs and advises. The machines are simulated: nothing is installed here. */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  endingWithUs,
  findIggyPython,
  findPostgres,
  hasJdk,
  hasMaven,
  hasPython,
  namesNewGo,
} from '../support/installed.js';
import { installPrograms, type Machine, type Program } from './install-programs.js';

/** Sets up a machine that lacks `missing` until Maven is installed. Returns the commands that were run. */
function commandsFor(missing: Program[], changes: Partial<Machine> = {}): string[] {
  const commands: string[] = [];
  installPrograms({
    isRoot: true,
    hasCommand: (name) => name === 'apt-get' || name === 'sudo',
    offersPackage: () => true,
    offersNewGo: () => true,
    missingPrograms: () => (commands.at(-1)?.endsWith(' maven') ? [] : missing),
    say: () => undefined,
    run: (command) => commands.push(command.join(' ')) > 0,
    ...changes,
  });
  return commands;
}

/** Writes shell scripts into a new folder, makes its `bin` the whole `PATH`, and returns the folder. */
function withScripts(scripts: Record<string, string>): string {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'winnow-setup-')));
  for (const [name, text] of Object.entries(scripts)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), `#!/bin/sh\n${text.replace('FOLDER', folder)}\n`, { mode: 0o755 });
  }
  vi.stubEnv('PATH', join(folder, 'bin'));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
  return folder;
}

describe('the set-up', () => {
  it('runs nothing if nothing is missing', () => {
    expect(commandsFor([])).toEqual([]);
  });

  it('installs everything on a fresh machine, without a machine-wide PostgreSQL server', () => {
    expect(commandsFor(['postgres', 'jdk', 'maven'])).toEqual([
      'apt-get update -qq',
      expect.stringMatching(/^env .* postgresql-common$/),
      expect.stringContaining('create_main_cluster = false'),
      expect.stringMatching(/^env .* postgresql openjdk-25-jdk-headless maven$/),
    ]);
  });

  it('leaves existing PostgreSQL settings alone', () => {
    expect(commandsFor(['postgres', 'maven'], { hasCommand: () => true }).join()).not.toContain('create_main_cluster');
  });

  const servers = ['prometheus', 'prometheus-node-exporter', 'haproxy', 'nginx'];
  it.each(servers)('turns off the %s that it has installed, but not one that was there', (server) => {
    const missingOnce = (): Machine['missingPrograms'] => vi.fn().mockReturnValueOnce([server]).mockReturnValue([]);
    expect(commandsFor([], { missingPrograms: missingOnce() }).slice(1)).toEqual([
      expect.stringMatching(`^env .* ${server}$`),
      `invoke-rc.d ${server} stop`,
      `update-rc.d ${server} disable`,
    ]);
    expect(commandsFor([], { missingPrograms: missingOnce(), hasCommand: () => true }).join()).not.toContain('rc.d');
  });

  it('says where to get Helm and micromamba', () => {
    expect(() => commandsFor(['micromamba'])).toThrow(/not installed automatically.*mamba\.readthedocs/s);
    expect(() => commandsFor(['helm'])).toThrow(/no package of Helm.*helm\.sh.*micromamba.*again:\n {2}Fedora/s);
  });

  it('uses sudo if it is not root, and the default JDK if apt lacks version 25', () => {
    expect(commandsFor(['jdk', 'maven'], { isRoot: false, offersPackage: () => false })).toEqual([
      'sudo apt-get update -qq',
      expect.stringMatching(/^sudo .*recommends default-jdk-headless maven$/),
    ]);
  });

  it.each<[string, Partial<Machine>]>([
    ['needs apt', { hasCommand: () => false }],
    ['needs root or sudo', { isRoot: false, hasCommand: (name) => name === 'apt-get' }],
    ['This command failed', { run: () => false }],
    ['PATH does not lead to them', { missingPrograms: () => ['maven'] }],
  ])('says "%s" and what to install', (reason, changes) => {
    const message = new RegExp(`${reason}.*apt-get install maven\n.*dnf install maven\n.*brew install maven$`, 's');
    expect(() => commandsFor(['maven'], changes)).toThrow(message);
  });

  it('takes Go from apt only if that one is new enough, and otherwise says where to get it', () => {
    expect(commandsFor(['go', 'maven']).at(-1)).toMatch(/ golang-go maven$/);
    expect(() => commandsFor(['go'], { offersNewGo: () => false })).toThrow(/too old.*go\.dev.*again:\n {2}Fedora/s);
  });

  it.each([
    ['go version go1.27.5 linux/amd64', true],
    ['go version go1.26.8 linux/amd64', false],
    ['go version go1.9 linux/amd64', false],
    ['Package: golang-go\nVersion: 2:1.27~1', true],
    ['Package: golang-go\nVersion: 2:1.19~1', false],
    [undefined, false],
  ])('accepts the Go of %j: %s', (text, isAccepted) => {
    expect(namesNewGo(text)).toBe(isAccepted);
  });

  it('finds PostgreSQL on PATH', () => {
    const folder = withScripts({ 'bin/initdb': '', 'bin/postgres': '', 'bin/createdb': '' });
    expect(findPostgres()).toBe(join(folder, 'bin'));
  });

  it('finds PostgreSQL through pg_config if PATH has no server', () => {
    const server = { 'pg/initdb': '', 'pg/postgres': '', 'pg/createdb': '' };
    const folder = withScripts({ 'bin/initdb': '', 'bin/pg_config': 'echo "FOLDER/pg"', ...server });
    expect(findPostgres()).toBe(join(folder, 'pg'));
  });

  it.each([
    ['jdk.compiler@25.0.3', true],
    ['jdk.compiler@21.0.2', false],
    ['java.base@25', false],
  ])('accepts a Java with the module %s: %s', (module, isAccepted) => {
    withScripts({ 'bin/java': `echo ${module}` });
    expect(hasJdk()).toBe(isAccepted);
  });

  it.each([
    ['3.15', true],
    ['3.14', false],
    ['3.9', false],
  ])('accepts Python %s: %s', (version, isAccepted) => {
    withScripts({ 'bin/python3': `echo "pip 26.0 from /lib/pip (python ${version})"` });
    expect(hasPython()).toBe(isAccepted);
  });

  it.each([
    ['3.10.3', true],
    ['4.0.0', true],
    ['3.9.11', false],
  ])('accepts Maven %s: %s', (version, isAccepted) => {
    withScripts({ 'bin/mvn': `echo "Apache Maven ${version}"` });
    expect(hasMaven()).toBe(isAccepted);
  });

  it.each([
    ['exit 0', 'python3.13'],
    ['exit 127', undefined],
  ])("takes the Python for Iggy's clients from PATH only if it runs: %s", (script, found) => {
    withScripts({ 'bin/python3.13': script });
    expect(findIggyPython()).toBe(found);
  });

  it('starts servers directly if there is no setpriv', () => {
    withScripts({});
    expect(endingWithUs('KILL', 'java', ['Main'])).toEqual(['java', ['Main']]);
  });
});
