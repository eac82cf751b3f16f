/** A user's project in a temporary folder, and the checks that every way of installing Winnow into it must pass. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { blocksOf } from '../../docs/pages.js';
import { type Ended, winnow } from '../../support/command.js';
import { expectConformance } from '../../support/guard-conformance.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';

export const ROOT = join(import.meta.dirname, '../../..');
export const MANIFEST = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
export const SCAN = ['scan', 'records.ndjson', '--filter', 'filter.json', '--count'];

/** npm walks a bundled library again for each one that depends on it. That is slow beside other tests. */
export const PACK_MS_MAX = 1_800_000;

const filterOf = (expr: object): object => ({ v: 1, evaluator_version: 1, codec: 'json', fault_policy: 'pass', expr });
const FILTER = filterOf({ present: 'a' });

/** A user's shell has none of the variables that npm and the test runner set for this checkout. */
const SHELL = Object.fromEntries(
  Object.entries(process.env).filter(
    ([name]) => !/^(npm_(?!config_(registry|cache|userconfig)$)|NODE_(PATH|.*COMPILE_CACHE)|WINNOW_)/.test(name),
  ),
);

interface PackedFile {
  readonly path: string;
  readonly size: number;
}

export class Project {
  folder = '';

  /** The folder exists while the tests of the enclosing `describe` run. */
  constructor() {
    beforeAll(() => {
      this.folder = realpathSync(mkdtempSync(join(tmpdir(), 'winnow-project-')));
      this.write('package.json', '{"private":true,"type":"module"}');
      this.write('records.ndjson', '{"a":1}\n{"b":1}\n{"a":2}\n{"b":2}\n');
      this.write('filter.json', JSON.stringify(FILTER));
    });
    afterAll(() => rmSync(this.folder, { recursive: true }));
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  write(name: string, text: string): void {
    writeFileSync(this.path(name), text);
  }

  run(program: string, parts: readonly string[], variables: NodeJS.ProcessEnv = {}): Promise<Ended> {
    const env = { ...SHELL, XDG_CACHE_HOME: this.path('cache'), ...variables };
    return new Promise((resolve) => {
      execFile(program, parts, { cwd: this.folder, env, maxBuffer: Infinity }, (fault, out, error) => {
        resolve({ code: fault === null ? 0 : Number(fault.code ?? -1), out, error });
      });
    });
  }

  winnow(parts: readonly string[], variables?: NodeJS.ProcessEnv): Promise<Ended> {
    return this.run(this.path('node_modules/.bin/winnow'), parts, variables);
  }

  /** Runs `winnow serve` on a free port while `use` runs. */
  async serve(variables: NodeJS.ProcessEnv, use: (address: string) => Promise<void>): Promise<void> {
    const child = spawn(this.path('node_modules/.bin/winnow'), ['serve'], {
      cwd: this.folder,
      env: {
        ...SHELL,
        ...TEST_SETTINGS,
        WINNOW_LOG_LEVEL: 'error',
        XDG_CACHE_HOME: this.path('cache'),
        ...variables,
      },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const exited = once(child, 'exit');
    try {
      const { value: line = '' } = await createInterface(child.stdout)[Symbol.asyncIterator]().next();
      expect(line).toContain('listening');
      await use(JSON.parse(line).address);
    } finally {
      child.kill();
      await exited;
    }
  }

  /** Packs the checkout as it is built now, and returns the tarball's path and Winnow's own files in it. */
  async pack(): Promise<{ tarball: string; files: PackedFile[] }> {
    // npm 10 runs `prepare` despite --ignore-scripts. That would replace the bundle while other tests use it, so the
    // scripts also get a shell that does nothing.
    const { out } = await succeeds(
      this.run('npm', ['pack', ROOT, '--json', '--ignore-scripts', '--script-shell=true']),
    );
    // npm 12 prints an object by names, and earlier versions an array.
    const { filename, files } = Object.values<{ filename: string; files: PackedFile[] }>(JSON.parse(out))[0]!;
    return { tarball: this.path(filename), files: files.filter(({ path }) => !path.startsWith('node_modules/')) };
  }
}

/** Fails with the program's output unless it exits with 0. */
export async function succeeds(running: Promise<Ended>): Promise<Ended> {
  const ended = await running;
  expect(ended.code, ended.out + ended.error).toBe(0);
  return ended;
}

/** Declares the tests of a working installation. */
export function itWorksIn(project: Project): void {
  it('scans JSON lines', async () => {
    expect((await succeeds(project.winnow(SCAN))).out).toBe('2\n');
  });

  it.each(['kafka/librdkafka-all-codecs', 'kafka/magic1', 'iggy/iggy-0.9.0-edge.5/streams/0/topics/0/partitions/0'])(
    'verifies and reads %s as the checkout does',
    async (fixture) => {
      project.write('all.json', JSON.stringify(filterOf({ not: { present: 'nothing' } })));
      const file = join(ROOT, 'test/fixtures', fixture, '00000000000000000000.log');
      const scan = ['scan', file, '--verify', '--json', '--filter', project.path('all.json')];
      expect(await succeeds(project.winnow(scan))).toEqual(await winnow(scan));
    },
  );

  it('compiles a Protobuf schema', async () => {
    project.write(
      'm.proto',
      'syntax = "proto3"; import "google/protobuf/any.proto"; message M { google.protobuf.Any a = 1; }',
    );
    mkdirSync(project.path('schemas'));
    await succeeds(project.winnow(['schema', 'add', 'm.proto', '--id', '1', '--message', 'M', '--folder', 'schemas']));
  });

  it('serves scans, its documentation and a catalog in SQLite', () =>
    project.serve({ WINNOW_CATALOG_FILE: project.path('served.db') }, async (address) => {
      expect((await fetch(`${address}/v1/filters`)).status).toBe(200);
      expect((await fetch(`${address}/docs`)).status).toBe(200);
      expect((await fetch(`${address}/console/console.js`)).status).toBe(200);
      // The id reaches the worker as MessagePack, whose decoder must not take U+FEFF for a byte order mark.
      const id = `\uFEFF${'x'.repeat(100)}`;
      const reply = await fetch(`${address}/v1/scan`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({
          v: 1,
          source: { stream: 's', topic: 't' },
          partition_id: 0,
          segments: [{ format: 'ndjson', bytes: btoa('{"b":1}\n{"a":1}\n') }],
          filters: [{ id, filter: FILTER }],
        }),
      });
      const text = await reply.text();
      expect(text).toContain('"matched":1');
      expect(text).toContain(`"${id}"`);
    }));

  it('exports the client and the guard', async () => {
    project.write(
      'use.js',
      `import * as client from 'winnow/client';
      import { openLocalGuard } from 'winnow/guard';
      const guard = await openLocalGuard({ filter: { filter: ${JSON.stringify(FILTER)} } });
      const refusal = await guard.judgeOf({ digest: 'another' }).catch(({ problem }) => problem.code);
      console.log(JSON.stringify({ names: Object.keys(client), refusal }));`,
    );
    const { out } = await succeeds(project.run(process.execPath, ['use.js']));
    const names = Object.keys(await import('../../../src/client/client.js')).sort();
    expect(JSON.parse(out)).toEqual({ names, refusal: 'conflict' });
  });

  it('has an evaluator that passes the conformance cases', () => expectConformance(project.folder, SHELL));

  it("passes the manual's unit test of a filter", async () => {
    const name = 'filter.test.mjs';
    project.write(name, blocksOf('docs/reference/client.md').find(({ file }) => file === name)!.text);
    await succeeds(project.run(process.execPath, [name]));
  });
}

/** Declares the test of the installed types. It takes ten seconds alone, and ten times that beside the release suite. */
export function itHasTypesIn(project: Project): void {
  it(
    "passes tsc --strict on the client's examples, the guard and the filters that the types refuse, with no other setting",
    { timeout: 600_000 },
    async () => {
      cpSync(project.path('node_modules/winnow/examples'), project.folder, { recursive: true });
      project.write('guard.ts', "export * from 'winnow/guard';");
      cpSync(join(ROOT, 'test/fixtures/refused-types.ts'), project.path('refused-types.ts'));
      // One example imports this. All of Node's types would hide it if the package needed them.
      project.write(
        'timers.d.ts',
        "declare module 'node:timers/promises' { function setTimeout(ms: number): Promise<void>; }",
      );
      // The log server uses nothing of the package, and test/server/http/log-server-types.long.test.ts checks it with Node's types.
      const files = readdirSync(project.folder).filter((name) => name.endsWith('.ts') && name !== 'log-server.ts');
      expect(files.length).toBeGreaterThan(1);
      await succeeds(project.run(join(ROOT, 'node_modules/typescript/bin/tsc'), ['--strict', ...files]));
    },
  );
}

/** Declares the test of an installation without optional dependencies. */
export function itNamesMissingDriverIn(project: Project): void {
  it('says how to install pg when a catalog needs it', async () => {
    const place = { WINNOW_CATALOG_URL: `postgres://localhost/winnow?host=${project.folder}` };
    for (const command of [['serve'], ['catalog', 'check']]) {
      const { code, out, error } = await project.winnow(command, { ...place, WINNOW_HTTP_PORT: '0' });
      expect(out + error).toContain(`npm install pg@${parseInt(MANIFEST.optionalDependencies.pg)}`);
      expect(code).toBe(2);
    }
  });
}
