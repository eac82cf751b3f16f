/**
 * The clusters that a command knows by name: `[brokers]` and `[registries]` of the user's `config.toml`, or of the file
 * that `--config` or `WINNOW_CONFIG` names in its place. Variables override the file, as they do for a service.
 *
 * Invariants:
 * - No file in the current folder is read unless the user names it.
 * - An entry is checked only when it is used, so a broken one blocks no other cluster and no file.
 */
import { existsSync, lstatSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { GivenSettings } from '../../config/given.js';
import { configFrom, givenIn } from '../../config/load.js';
import type { RegistrySettings } from '../../config/registry-url.js';
import type { RemoteSettings } from '../../config/remote-url.js';
import { asRefusal, refuse } from '../../core/error-codes.js';
import { onceForEach } from '../../core/once-for-each.js';
import { unlessThrown } from '../../core/unless-thrown.js';
import { nearestWord } from '../../engine/filter/dialect/nearest-word.js';
import { type ConfigArguments, configFileOf } from '../admin/config-options.js';
import { messageOf, readText, STANDARD_OUTPUT } from '../command-output.js';
import { userFolder } from '../user-folder.js';

export interface ClusterSettings {
  readonly settings: RemoteSettings;
  readonly registry?: RegistrySettings | undefined;
}

const NAME = /^[\w-]+(?=[/?]|$)/;
const VARIABLE = /^WINNOW_(BROKERS|REGISTRIES|SCHEMAS_REGISTRY)_/;

/** A command reads the file at most once, and not before an argument looks like a name. */
export const namedClusters = onceForEach((options: ConfigArguments) => new NamedClusters(options));

/** Returns `prod` for `prod/orders`, whether or not there is such a cluster. */
export function leadingName(argument: string): string | undefined {
  return argument === '-' ? undefined : NAME.exec(argument)?.[0];
}

class NamedClusters {
  readonly file: string;
  readonly #options: ConfigArguments;
  readonly #warnings = new Set<string>();
  #read: GivenSettings | undefined;

  constructor(options: ConfigArguments) {
    this.#options = options;
    this.file = configFileOf(options) ?? join(userFolder(process.env), 'config.toml');
  }

  get names(): string[] {
    return [...this.#given.sections.get('brokers')!.keys()];
  }

  /** What is wrong with the file as a whole. */
  get fault(): string | undefined {
    const { faults } = this.#given;
    return faults.length === 0 ? undefined : `The clusters of ${this.file} can't be used: ${faults.join('; ')}.`;
  }

  /** Returns the cluster that an argument begins with, unless the argument is a path that exists. */
  nameIn(argument: string): string | undefined {
    const name = leadingName(argument);
    if (name === undefined || !this.names.includes(name)) return undefined;
    if (!isPath(argument)) return name;
    this.#warn(`Reading from ./${name}, which hides the cluster ${name}. For the cluster, run this in another folder.`);
    return undefined;
  }

  /** Refuses if the entry is broken. */
  get(name: string): ClusterSettings {
    if (this.fault !== undefined) refuse('invalid_request', this.fault);
    const { sections } = this.#given;
    const own = new GivenSettings();
    for (const section of ['brokers', 'registries', 'schemas'])
      for (const [key, value] of sections.get(section)!)
        if (section === 'schemas' || key === name) own.sections.get(section)!.set(key, value);
    try {
      const { brokers, registries, schemas } = configFrom(own);
      const hasOwn = Object.hasOwn(registries, name);
      if (!hasOwn && this.#options.schemaRegistry === undefined) this.#warnOfRegistry(name, schemas.registry);
      return { settings: brokers[name]!, registry: hasOwn ? registries[name] : schemas.registry };
    } catch (thrown) {
      const { origin } = sections.get('brokers')!.get(name)!;
      return refuse('invalid_request', `Cluster ${name} of ${origin}: ${asRefusal(thrown).message}.`);
    }
  }

  /** Returns advice for an argument that is neither a path nor a cluster, if it may be a misspelt cluster name. */
  adviceOn(argument: string): string | undefined {
    const name = leadingName(argument);
    const first = argument.split('/')[0]!;
    if (name === undefined && this.names.includes(first))
      return `A cluster's name has only A-Z, a-z, 0-9, _ and -, so rename ${first} in ${this.file}.`;
    if (name === undefined || isPath(name)) return undefined;
    if (this.fault !== undefined || this.names.length === 0) return this.fault;
    const meant = nearestWord(name, this.names);
    const advice = meant === undefined ? `The clusters are ${this.names.join(', ')}.` : `Did you mean ${meant}?`;
    return `No cluster is named ${name} either. ${advice}`;
  }

  get #given(): GivenSettings {
    if (this.#read !== undefined) return this.#read;
    const variables = Object.fromEntries(Object.entries(process.env).filter(([name]) => VARIABLE.test(name)));
    try {
      const isAbsent = this.file === '-' || (configFileOf(this.#options) === undefined && !existsSync(this.file));
      // Skip a config that is a pipe: it can be read only once, and the service that this command starts needs it.
      const text = isAbsent || statSync(this.file).isFIFO() ? '' : readText(this.file);
      this.#read = givenIn(text, variables, this.file);
    } catch (thrown) {
      this.#read = givenIn('', variables);
      this.#read.faults.push(messageOf(thrown).replace(/\.$/, ''));
    }
    return this.#read;
  }

  /** Warns when a cluster falls back to the default registry, which may have other schemas under the same ids. */
  #warnOfRegistry(name: string, fallback: RegistrySettings | undefined): void {
    const listed = this.#given.sections.get('registries')!;
    const stores = this.#given.sections.get('stores')!;
    const stray = [...listed.keys()].filter((one) => !this.names.includes(one) && !stores.has(one));
    const misspelt = nearestWord(name, stray);
    if (misspelt !== undefined) this.#warn(`[registries] has ${misspelt}, which is no cluster. Did you mean ${name}?`);
    if (fallback !== undefined && this.names.some((other) => other !== name && !listed.has(other)))
      this.#warn(
        `Cluster ${name} uses the default schema registry, which may be another's. Name its own in [registries].`,
      );
  }

  #warn(text: string): void {
    if (!this.#warnings.has(text)) STANDARD_OUTPUT.error(`winnow: ${text}`);
    this.#warnings.add(text);
  }
}

/** A broken link counts too. */
function isPath(text: string): boolean {
  return unlessThrown(() => lstatSync(text, { throwIfNoEntry: false })) !== undefined;
}
