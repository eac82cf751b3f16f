/**
 * The listener's CPU time against that of another build, for each value of `validate`. Each side has its own service and
 * a group's filter, which every release has. The sides take turns, and must keep the same offsets.
 */
import { resolve } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { figure } from '../../src/cli/terminal-text.js';
import { spreadOf } from '../support/harness.js';
import { processNanoseconds } from '../engine/macro/process-usage.js';
import type { Stage } from './stage.js';
import { printHead, printRow, ratioOf } from './table.js';

const CODECS = ['none', 'lz4'] as const;
const VALIDATIONS = ['candidates', 'all'] as const;
const PERCENT = 5;
/** Compiling counts in a process's CPU time, so these rounds aren't measured. The first topic warms up most code. */
const WARMUPS = { none: 3, lz4: 2 } as const;
/** A service compiles and collects garbage in the background, so its time is read this long after its last fetch. */
const SETTLE_MS = 100;

type SideName = 'alone' | 'other' | (typeof VALIDATIONS)[number];
/** CPU nanoseconds per record of the topic. */
type Round = Record<SideName, { readonly listener: number; readonly consumer: number }>;

/** `checkout` is the folder of the other build. */
export async function compareBuilds(stage: Stage, records: number, rounds: number, checkout: string): Promise<void> {
  const stages: Record<SideName, Stage> = {
    alone: stage,
    other: await stage.withNewService(resolve(checkout, 'dist')),
    candidates: stage,
    all: await stage.withNewService(),
  };
  const names = Object.keys(stages) as SideName[];
  console.log(`${figure(records)} records, ${PERCENT}% matches. CPU time is in nanoseconds per record of the topic.\n`);
  printHead([
    'Compression',
    'validate',
    'Other build',
    'Listener',
    'Other ÷ listener',
    'Client alone',
    'Client behind',
    'Both ÷ alone',
    'Checksum',
  ]);
  for (const topic of CODECS) {
    await stage.fill(topic, topic);
    await stages.other.filter(topic, 'other', PERCENT);
    for (const validate of VALIDATIONS) await stages[validate].filter(topic, validate, PERCENT, validate);
    let checksum: number | undefined;
    const read = async (name: SideName): Promise<Round[SideName]> => {
      const { broker, listener, servicePid } = stages[name];
      const startNs = processNanoseconds(servicePid);
      const got = await (name === 'alone'
        ? stage.consume(broker, topic, name, PERCENT)
        : stage.consume(listener, topic, name));
      if (got.checksum !== (checksum ??= got.checksum) || got.committedOffset !== records)
        throw new Error(`The side "${name}" differs for ${topic}: ${JSON.stringify(got)}`);
      await setTimeout(SETTLE_MS);
      return { listener: (processNanoseconds(servicePid) - startNs) / records, consumer: got.cpuNs / records };
    };
    const measured: Round[] = [];
    for (let round = -WARMUPS[topic]; round < rounds; round += 1) {
      const times: Partial<Round> = {};
      for (const name of round % 2 === 0 ? names : names.toReversed()) times[name] = await read(name);
      if (round >= 0) measured.push(times as Round);
    }
    const median = (of: (round: Round) => number): string => figure(Math.round(spreadOf(measured.map(of)).median));
    const ratio = (of: (round: Round) => number): string => ratioOf(spreadOf(measured.map(of)));
    for (const side of VALIDATIONS) {
      printRow([
        topic,
        side,
        median(({ other }) => other.listener),
        median((round) => round[side].listener),
        ratio((round) => round.other.listener / round[side].listener),
        median(({ alone }) => alone.consumer),
        median((round) => round[side].consumer),
        ratio((round) => (round[side].listener + round[side].consumer) / round.alone.consumer),
        checksum!.toString(16).padStart(8, '0'),
      ]);
    }
  }
}
