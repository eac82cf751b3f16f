/**
 * The entry point of `winnow/guard` (docs/contract/catalog.md §7 "Local guard"). The guard evaluates every record that
 * a group reader receives a second time, inside the application, with the same program as the service. It requires
 * Node.
 *
 *     const reader = group.reader().partition(0).localGuard(await openLocalGuard()).build();
 *
 * `compileFilter` evaluates a filter on a test's own records.
 */
import { Kernel } from '../core/kernel.js';
import type { RegexEngine } from '../engine/filter/text/regex.js';
import { rustRegexEngine } from '../engine/filter/text/rust-regex.js';
import { FilterGuard, type GuardOptions } from './filter-guard.js';
import { type LocalDefinition, type LocalFilter, localFilterOf, type ServiceSetup } from './local-filter.js';

export {
  FilterGuard,
  type GuardedFilter,
  type GuardedPolicy,
  type GuardedSchema,
  type GuardOptions,
  type SavedFilter,
} from './filter-guard.js';
export type { Evaluation, LocalDefinition, LocalFilter, ServiceSetup } from './local-filter.js';
export type { SampleRecord } from './sample-record.js';
export type { GuardedPage, GuardedRecord, RecordJudge } from './record-judge.js';

/** The loaders of the regex engine and the kernel. They are found by URL because `src/` may not import `workers/`. */
const REGEX_URL = new URL('../../workers/regex-module.js', import.meta.url);
const KERNEL_URL = new URL('../../workers/kernel-module.js', import.meta.url);

interface KernelLoader {
  hasWasmSimd(): boolean;
  loadKernelModule(): WebAssembly.Module;
}

/** All guards of a thread share one WebAssembly kernel. That is safe, because each record is judged synchronously. */
let kernel: Kernel | undefined;
let regexModule: WebAssembly.Module | undefined;

/**
 * Loads the engines, which takes tens of milliseconds, and creates a guard that any number of readers can share.
 * Rejects with `invalid_request` if a writer schema doesn't compile. Also rejects if the installation is broken.
 */
export async function openLocalGuard(
  options: GuardOptions = {},
  regexUrl: URL = REGEX_URL,
  kernelUrl: URL = KERNEL_URL,
): Promise<FilterGuard> {
  const { hasWasmSimd, loadKernelModule } = (await import(kernelUrl.href)) as KernelLoader;
  if (hasWasmSimd()) kernel ??= new Kernel(loadKernelModule());
  return new FilterGuard(await loadRegexEngine(regexUrl), options, kernel);
}

/**
 * Compiles a filter in any language, to evaluate records without a service. Rejects with the service's `code` and
 * `problem` if the service would refuse the filter.
 *
 *     const filter = await compileFilter(cel`mode == "safe"`);
 *     filter.evaluate({ payload: { mode: 'safe' } }).action; // 'deliver'
 */
export async function compileFilter(definition: LocalDefinition, service: ServiceSetup = {}): Promise<LocalFilter> {
  return localFilterOf(await loadRegexEngine(REGEX_URL), definition, service);
}

async function loadRegexEngine(url: URL): Promise<RegexEngine> {
  const loader = (await import(url.href)) as { readonly loadRegexModule: () => WebAssembly.Module };
  return rustRegexEngine((regexModule ??= loader.loadRegexModule()));
}
