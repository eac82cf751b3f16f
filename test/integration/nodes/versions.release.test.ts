/** `npm test` passes on each supported Node, and an older one is told so in one line. */
import { execFileSync } from 'node:child_process';
import { cpSync, symlinkSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { findNode, OLD_NODES, SUPPORTED_NODES } from '../../setup/nodes.js';
import { MAIN } from '../../support/command.js';
import { testSuite } from '../../support/fuzz-mode.js';
import { Project, ROOT, succeeds } from '../package/project.js';

/** The quick suite shares the cores with the rest of the release suite. */
const SUITE_MS_MAX = 1_800_000;

const NODES = testSuite === 'nightly' ? SUPPORTED_NODES.slice(1, -1) : [SUPPORTED_NODES[0]!, SUPPORTED_NODES.at(-1)!];

const project = new Project();

// `npm test` builds, and would replace the bundle that other tests are using. So it gets a copy of the checkout.
beforeAll(() => {
  execFileSync('git', ['clone', '--quiet', '--shared', '--no-checkout', ROOT, project.path('winnow')]);
  const listed = execFileSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], { cwd: ROOT });
  for (const file of listed.toString().split('\0').filter(Boolean))
    cpSync(join(ROOT, file), project.path(`winnow/${file}`));
  symlinkSync(join(ROOT, 'node_modules'), project.path('winnow/node_modules'));
});

it.each(NODES)(
  'npm test passes on Node %s',
  async (version) => {
    const PATH = dirname(findNode(version)) + delimiter + process.env['PATH'];
    const variables = { PATH, TEST_SUITE: 'quick', TEST_SEED: undefined, TEST_TIMES_FILE: undefined, NO_COLOR: '1' };
    expect((await project.run('node', ['--version'], variables)).out).toContain(`v${version}`);
    // More workers would starve the real clients of other files.
    const { out } = await succeeds(
      project.run('npm', ['test', '--prefix', 'winnow', '--', '--maxWorkers=1'], variables),
    );
    expect(out).toMatch(/Tests +\d+ passed \(/);
  },
  SUITE_MS_MAX,
);

it.each(OLD_NODES)('the command and the install say in one line that Node %s is too old', async (version) => {
  const error = `winnow: Node ${version} is too old. Use Node 22.13 or later, or Node 20 from 20.19 on.\n`;
  const node = findNode(version);
  expect(await project.run(node, [MAIN, 'grep', 'true', 'records.ndjson'])).toEqual({ code: 2, out: '', error });
  expect(await project.run(node, [join(ROOT, 'src/build/prepare.js')])).toEqual({ code: 1, out: '', error });
});
