/**
 * `npm run profile -- TEXT`: where the time of a case goes, with names in the kernel's binary. Runs the judged side of the first case whose name holds the
 * text, over and over for `--seconds` (3) with `--engine` (the default one), and prints the functions by their own time.
 *
 * `npm run profile -- --files A.cpuprofile,B.cpuprofile` prints profiles that were taken elsewhere.
 */
import { Session } from 'node:inspector/promises';
import { parseArgs } from 'node:util';
import {
  type CpuProfile,
  profileFileMarkdown,
  profileMarkdown,
  type ProfileRow,
  profileRows,
} from './support/cpu-profile.js';
import { casesAt } from './engine/micro/parts.js';
import { ENGINES } from './engine/programs.js';

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    engine: { type: 'string', default: ENGINES[0]! },
    seconds: { type: 'string', default: '3' },
    files: { type: 'string' },
  },
});
const milliseconds = Number(options.seconds) * 1000;

if (options.files !== undefined) for (const path of options.files.split(',')) printFile(path);
else await profileCase(positionals.join(' '));

async function profileCase(text: string): Promise<void> {
  const one = casesAt(1).find(({ name, engine }) => name.includes(text) && engine === options.engine);
  if (one === undefined) throw new Error(`no case of the ${options.engine} has "${text}" in its name`);
  const [side] = await one.sides();
  await repeat(() => side.run());
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.setSamplingInterval', { interval: 200 });
  await session.post('Profiler.start');
  await repeat(() => side.run());
  const { profile } = await session.post('Profiler.stop');
  print(`${one.name} (${one.engine}), ${side.name}`, profileRows(profile as CpuProfile));
}

async function repeat(exchange: () => unknown): Promise<void> {
  for (const until = performance.now() + milliseconds; performance.now() < until;) await exchange();
}

function printFile(path: string): void {
  console.log(`${profileFileMarkdown(path)}\n`);
}

function print(title: string, rows: readonly ProfileRow[]): void {
  console.log(`${profileMarkdown(title, rows)}\n`);
}
