/**
 * Splits the benchmarks into parts that each run in one process. A part is either a single-threaded case, or all the
 * cases that share one engine's services.
 */
import type { Figure } from '../figures.js';
import { type Case, type CaseResult, measure } from '../../support/harness.js';
import { kafkaPart } from '../kafka.js';
import { CATALOG_FIGURES, catalogFigures } from '../macro/catalog-figures.js';
import { columnsPart } from '../macro/column-cases.js';
import { scanCases } from '../macro/scan-cases.js';
import { serviceFigures } from '../macro/service-figures.js';
import { Services } from '../macro/services.js';
import { autoCases } from './auto-cases.js';
import { checksumCases } from './checksum-cases.js';
import { codecCases } from './codec-cases.js';
import { headerCases } from './header-cases.js';
import { jsonCases } from './json-cases.js';
import { languageCases, TENANT_FIGURE, tenantFigure } from './language-cases.js';
import { limitCases } from './limit-cases.js';
import { manyCases } from './many-cases.js';
import { mixedCases } from './mixed-cases.js';
import { tapeCases } from './tape-cases.js';
import { walkerCases } from './walker-cases.js';
import { ENGINES } from '../programs.js';
import { fetchFilterPart } from '../fetch-filter.js';

export interface RunOptions {
  /** 1 is the real size. */
  readonly scale: number;
  readonly rounds: number;
  readonly warmups: number;
  /** Only what has this text in its name. */
  readonly only: string;
}

export interface PartResult {
  readonly results: readonly CaseResult[];
  readonly figures: readonly Figure[];
  /** What this machine cannot measure, by name and with the reason. */
  readonly leftOut?: readonly string[];
}

export interface Part {
  /** Unique. */
  readonly key: string;
  /** Names of what is in it; `only` is looked for in them. */
  readonly names: readonly string[];
  run(options: RunOptions): Promise<PartResult>;
}

/** All parts at a scale, in the order in which they are reported. */
export function partsAt(scale: number): Part[] {
  return [
    ...casesAt(scale).map(casePart),
    ...ENGINES.map((engine) => tenantPart(engine, scale)),
    ...ENGINES.map((engine) => servicePart(engine, scale)),
    columnsPart(scale),
    kafkaPart(scale),
    fetchFilterPart(scale),
    catalogPart(scale),
  ];
}

/** The cases that run on one thread. */
export function casesAt(scale: number): Case[] {
  const cases = [
    ...jsonCases(scale),
    ...walkerCases(scale),
    ...tapeCases(scale),
    ...codecCases(scale),
    ...mixedCases(scale),
    ...autoCases(scale),
    ...limitCases(scale),
    ...headerCases(scale),
    ...checksumCases(scale),
    ...manyCases(scale),
    ...languageCases(scale),
  ];
  return cases.map((one) => ({ ...one, isOneThread: true }));
}

function casePart(one: Case): Part {
  return {
    key: `${one.engine}: ${one.name}`,
    names: [one.name],
    async run({ rounds, warmups }) {
      return { results: [await measure(one, rounds, warmups)], figures: [] };
    },
  };
}

function tenantPart(engine: Case['engine'], scale: number): Part {
  return {
    key: `${engine}: ${TENANT_FIGURE}`,
    names: [TENANT_FIGURE],
    run: () => Promise.resolve({ results: [], figures: [tenantFigure(engine, scale)] }),
  };
}

const FIGURES = 'service figures';

function servicePart(engine: Case['engine'], scale: number): Part {
  const services = new Services(Math.max(2000, Math.round(100_000 * scale)));
  const cases = scanCases(services).filter((one) => one.engine === engine);
  return {
    key: `${engine}: service`,
    names: [...cases.map(({ name }) => name), FIGURES],
    async run({ rounds, warmups, only }) {
      try {
        const results: CaseResult[] = [];
        for (const one of cases) if (one.name.includes(only)) results.push(await measure(one, rounds, warmups));
        const figures = FIGURES.includes(only) ? await serviceFigures(engine, services, scale, rounds) : [];
        return { results, figures };
      } finally {
        await services.close();
      }
    },
  };
}

function catalogPart(scale: number): Part {
  return {
    key: 'catalog',
    names: [CATALOG_FIGURES],
    run: async ({ rounds }) => ({ results: [], ...(await catalogFigures(scale, rounds)) }),
  };
}
