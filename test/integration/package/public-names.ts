/** Lists all that a program can depend on in a built checkout: routes, members, flags, metrics, settings and exports. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { parse } from 'smol-toml';
import { pythonEnvironment } from '../../setup/python-tools.js';

/** Prints each export, its members, and the parameters of those that are functions, which callers may name. */
const PYTHON_NAMES = `
import inspect, winnow_client

def show(name, value):
    print(name)
    if inspect.isfunction(value):
        for parameter in inspect.signature(value).parameters.keys() - {"self"}:
            print(f"{name}({parameter})")

show("Winnow", winnow_client.Winnow.__init__)
for name in winnow_client.__all__:
    value = getattr(winnow_client, name)
    show(name, value)
    for owner in getattr(value, "__mro__", []):
        if owner.__module__.startswith("winnow_client"):
            for member in [*vars(owner), *getattr(owner, "__annotations__", [])]:
                if not member.startswith("_"):
                    show(f"{name}.{member}", getattr(owner, member, None))
`;

/** Returns sorted lines such as `flag grep --json` and `setting http.port = 7373`. */
export async function publicNames(root: string): Promise<string[]> {
  const main = join(root, 'dist/src/cli/main.js');
  const names = [
    ...(await flagsOf(main, [])),
    ...(await servedNames(main)),
    ...settingsOf(root),
    ...(await exportsOf(root)),
    ...(await pythonExportsOf(root)),
  ];
  return [...new Set(names)].sort();
}

async function flagsOf(main: string, command: string[]): Promise<string[]> {
  const { stdout } = await promisify(execFile)(process.execPath, [main, ...command, '--help']);
  // Lists follow the usage and the description. Their entries are a term, a gap and a text.
  const lists = stdout.split('\n\n').filter((block) => !block.startsWith('Arguments:') && /^\S.*:\n {2}\S/.test(block));
  const terms = lists.flatMap((list) => list.match(/(?<=^ {2})(?!winnow )\S.*?(?= {2})/gm) ?? []);
  const flags = terms.flatMap((term) => term.match(/(?<=^|, )-[\w-]+/g) ?? []);
  const commands = /^Usage: .* \[command]$/m.test(stdout)
    ? terms.flatMap((term) => term.match(/^[a-z][\w-]*/) ?? [])
    : [];
  const names = flags.map((flag) => ['flag', ...command, flag].join(' '));
  for (const name of commands) {
    if (name !== 'help') names.push(...(await flagsOf(main, [...command, name])));
  }
  return names;
}

async function servedNames(main: string): Promise<string[]> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-names-'));
  const env = { WINNOW_HTTP_PORT: '0', WINNOW_LOG_LEVEL: 'error', WINNOW_CATALOG_FILE: join(folder, 'catalog.db') };
  const child = spawn(process.execPath, [main, 'serve'], { env, stdio: ['ignore', 'pipe', 'inherit'] });
  try {
    const { address } = JSON.parse((await once(createInterface(child.stdout), 'line'))[0]);
    const metrics = await (await fetch(`${address}/metrics`)).text();
    const { paths, components } = JSON.parse(await (await fetch(`${address}/openapi.json`)).text());
    return [
      ...[...metrics.matchAll(/^# TYPE (winnow_.*)/gm)].map(([, metric]) => `metric ${metric}`),
      ...Object.entries<object>(paths).flatMap(([path, methods]) =>
        Object.entries(methods).flatMap(([method, route]) =>
          [route.operationId, ...Object.keys(route.responses), ...membersOf(route)].map(
            (name) => `route ${method} ${path} ${name}`,
          ),
        ),
      ),
      ...Object.entries(components.schemas).flatMap(([schema, body]) =>
        membersOf(body, components.schemas).map((name) => `schema ${schema} ${name}`),
      ),
    ];
  } finally {
    child.kill();
    await once(child, 'exit');
    rmSync(folder, { recursive: true });
  }
}

/** Finds the names of members and parameters at any depth of a part of an OpenAPI document, also in the `named` schemas. */
function membersOf(part: unknown, named: Readonly<Record<string, unknown>> = {}): string[] {
  if (typeof part !== 'object' || part === null) return [];
  return Object.entries(part).flatMap(([key, value]) => {
    if (/^examples?$/.test(key)) return [];
    if (key === '$ref') return membersOf(named[value.split('/').at(-1)], named);
    if (key === 'parameters' && Array.isArray(value)) return value.map(({ name }) => name);
    return [...(key === 'properties' ? Object.keys(value) : []), ...membersOf(value, named)];
  });
}

function settingsOf(root: string): string[] {
  return Object.entries(parse(readFileSync(join(root, 'config/default.toml'), 'utf8'))).flatMap(([section, keys]) => [
    `setting ${section}`,
    ...Object.entries(keys).map(([key, value]) => `setting ${section}.${key} = ${JSON.stringify(value)}`),
  ]);
}

async function exportsOf(root: string): Promise<string[]> {
  const names: string[] = [];
  for (const library of ['client', 'guard']) {
    const types = readFileSync(join(root, `dist/bundle/types/src/${library}/${library}.d.ts`), 'utf8');
    const typeNames = [...types.matchAll(/^export (?:type )?(?:\{([^}]*)|(?:interface )?(?!declare)(\w+))/gm)].flatMap(
      ([, list, one]) => (list ?? one!).match(/\w+(?=\s*(,|$))/g) ?? [],
    );
    const values = Object.entries<object>(await import(join(root, `dist/bundle/${library}.js`))).flatMap(
      ([name, value]) => [
        name,
        ...(typeof value === 'object' ? Object.keys(value).map((member) => `${name}.${member}`) : []),
      ],
    );
    names.push(...[...typeNames, ...values].map((name) => `export ${library} ${name}`));
  }
  return names;
}

async function pythonExportsOf(root: string): Promise<string[]> {
  const options = { cwd: join(root, 'src/python'), env: pythonEnvironment() };
  const { stdout } = await promisify(execFile)('python3', ['-c', PYTHON_NAMES], options);
  return stdout
    .trimEnd()
    .split('\n')
    .map((name) => `export python ${name}`);
}
