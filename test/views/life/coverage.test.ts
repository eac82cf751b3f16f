/** Keeps a new property of a view, or a new command, from staying out of the random lives unnoticed. */
import type { Command } from 'commander';
import { describe, expect, it } from 'vitest';
import { newProgram } from '../../../src/cli/program.js';
import { ChangeViewRequestSchema, PutViewRequestSchema } from '../../../src/api/views.js';
import { PROPERTIES } from './definition.js';
import { OPERATIONS } from './operations.js';

/** By the reason for which a life doesn't vary them. */
type Exemptions = Readonly<Record<string, readonly string[]>>;

const OTHER_LANGUAGE = 'The model knows only CEL, which has no such option.';
const SCHEMAS = "A life's records are JSON without a schema.";
const VERSIONS = "A life's filters and records mean the same in both versions of CEL.";
const FAULTS = 'A view of faults has no definition of its own, and needs a second view.';
const REQUEST_ONLY = "It is about the one request, and isn't part of the view.";
const ALWAYS = 'Every life gives it, and it never changes.';
const OPERATION = 'Operations use it, but it is no part of a definition.';

const MEMBERS: Exemptions = {
  [ALWAYS]: ['topic', 'dialect'],
  [OPERATION]: ['paused'],
  'Only the removal of a tenant sends it, and a life keeps its one tenant.': ['pause_reason'],
  [OTHER_LANGUAGE]: ['strict', 'net_compat', 'document', 'portable', 'input_schema', 'output_schema'],
  [SCHEMAS]: ['schema_refs', 'reader_schema', 'schemas', 'registry'],
  [VERSIONS]: ['cel_version'],
  [FAULTS]: ['faults_of'],
  [REQUEST_ONLY]: ['expect_digest', 'operation_id', 'widen', 'overrule', 'strict_check'],
};

const FLAGS: Exemptions = {
  [ALWAYS]: ['--topic', '--dialect'],
  [OTHER_LANGUAGE]: ['--net-compat', '--document', '--portable', '--input-schema', '--output-schema'],
  [SCHEMAS]: ['--schemas', '--schema-ref', '--reader-schema', '--schema-registry', '--schema-id-bytes'],
  [VERSIONS]: ['--cel-version'],
  [FAULTS]: ['--faults-of'],
  [REQUEST_ONLY]: ['--strict', '--yes', '--overrule', '--widen', '--reset-options', '--json'],
  'It says how to reach the service.': ['--address', '--token', '--token-file', '--tls-ca', '--tls-cert', '--tls-key'],
};

const COMMANDS: Exemptions = {
  'It changes nothing, and says nothing about a group.': ['view preview', 'kafka top'],
};

const program = await newProgram();
const subcommandsOf = (name: string): readonly Command[] =>
  program.commands.find((one) => one.name() === name)!.commands;

/** Returns the names that are neither covered nor exempt, and the exemptions that aren't needed. */
function gapsIn(names: readonly string[], covered: readonly string[], exemptions: Exemptions) {
  const exempt = Object.values(exemptions).flat();
  return {
    missing: [...new Set(names)].filter((name) => !covered.includes(name) && !exempt.includes(name)),
    needless: exempt.filter((name) => !names.includes(name) || covered.includes(name)),
  };
}

const NO_GAPS = { missing: [], needless: [] };

describe("a view's random lives", () => {
  const properties = Object.values(PROPERTIES);

  it('vary each member of the requests that create and change a view', () => {
    const members = [PutViewRequestSchema, ChangeViewRequestSchema].flatMap((schema) => Object.keys(schema.properties));
    const covered = properties.flatMap((one) => one.members);
    expect(gapsIn(members, covered, MEMBERS)).toEqual(NO_GAPS);
  });

  it('vary each flag of view create and view change', () => {
    const commands = subcommandsOf('view').filter((one) => ['create', 'change'].includes(one.name()));
    const flags = commands.flatMap(({ options }) => options.map(({ long }) => long!));
    const covered = properties.flatMap((one) => one.flags);
    expect(gapsIn(flags, covered, FLAGS)).toEqual(NO_GAPS);
  });

  it('run each command of winnow view and winnow kafka', () => {
    const commands = ['view', 'kafka'].flatMap((name) => subcommandsOf(name).map((one) => `${name} ${one.name()}`));
    const covered = Object.values(OPERATIONS).flatMap((one) => one.commands);
    expect(gapsIn(commands, covered, COMMANDS)).toEqual(NO_GAPS);
  });
});
