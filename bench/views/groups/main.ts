/** The benchmarks with real groups of librdkafka. bench/README.md has their options. */
import { parseArgs } from 'node:util';
import { integer, multiple, variableOf } from '../../support/option-values.js';
import { measureCrowd } from './crowd.js';
import { measureGrowth } from './growth.js';
import { measureRestarts } from './restart.js';
import type { Build } from '../../../test/support/replicas/scene.js';

export const GROUP_BENCHMARKS = new Map([
  ['crowd', measureCrowd],
  ['growth', measureGrowth],
  ['restart', measureRestarts],
]);

export interface GroupSide {
  readonly name: string;
  /** Undefined for the control. */
  readonly build: Build | undefined;
}

export type GroupOptions = ReturnType<typeof readGroupOptions>;

export function readGroupOptions(args: string[]) {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean', default: false }] as const;
  const { values } = parseArgs({
    args,
    options: {
      groups: text,
      rounds: text,
      seconds: text,
      against: text,
      set: { type: 'string', multiple: true },
      client: { type: 'string', multiple: true },
      'cpu-limit': text,
      profile: text,
      'no-control': flag,
      'round-robin': flag,
      return: flag,
    },
  });
  const settings = Object.fromEntries((values.set ?? []).map(variableOf));
  const nodeArguments = values.profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${values.profile}`];
  const builds: GroupSide[] = [{ name: 'this build', build: { settings, nodeArguments } }];
  if (values.against !== undefined) builds.push({ name: 'other build', build: { folder: values.against } });
  // The tests' broker has only Java's quick compiler and a small heap, which would overstate the cost of TLS.
  process.env['_JAVA_OPTIONS'] = `-XX:TieredStopAtLevel=4 -Xmx2g ${process.env['_JAVA_OPTIONS'] ?? ''}`;
  return {
    builds,
    hasControl: !values['no-control'],
    groups: values.groups === undefined ? undefined : integer('--groups', values.groups, 1),
    rounds: integer('--rounds', values.rounds ?? '3', 1),
    seconds: values.seconds === undefined ? undefined : integer('--seconds', values.seconds, 0),
    isInTurn: values['round-robin'],
    isReturn: values.return,
    clientSettings: Object.fromEntries((values.client ?? []).map((setting) => setting.split('=') as [string, string])),
    cores: values['cpu-limit'] === undefined ? undefined : multiple('--cpu-limit', values['cpu-limit']),
  };
}
