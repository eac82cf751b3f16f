/** A Node that is too old is told so in one line. */
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { findNode, OLD_NODES } from '../../setup/nodes.js';
import { MAIN } from '../../support/command.js';
import { Project, ROOT } from '../package/project.js';

const project = new Project();

it.each(OLD_NODES)('the command and the install say in one line that Node %s is too old', async (version) => {
  const error = `winnow: Node ${version} is too old. Use Node 26 or later.\n`;
  const node = findNode(version);
  expect(await project.run(node, [MAIN, 'grep', 'true', 'records.ndjson'])).toEqual({ code: 2, out: '', error });
  expect(await project.run(node, [join(ROOT, 'src/build/prepare.js')])).toEqual({ code: 1, out: '', error });
});
