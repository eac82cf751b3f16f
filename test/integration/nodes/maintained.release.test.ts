/** The release suite runs on a maintained Node, whichever one started it. */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { MAINTAINED_NODE } from '../../setup/nodes.js';

it('runs tests, and the programs that they start, on a maintained Node', () => {
  expect(parseInt(process.versions.node)).toBeGreaterThanOrEqual(Number(MAINTAINED_NODE));
  for (const node of [process.execPath, 'node'])
    expect(execFileSync(node, ['--version'], { encoding: 'utf8' }).trim()).toBe(process.version);
});
