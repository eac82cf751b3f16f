/** The Python tools and libraries of `python-tools.txt`, for the tests of the Python client and of `winnow mcp`. */
import { delimiter, resolve } from 'node:path';
import { pythonFolder } from '../support/installed.js';
import { type Download, pipInstall } from './download.js';

const REQUIREMENTS = 'test/setup/python-tools.txt';
const FOLDER = pythonFolder('python', 'tools');

export const PYTHON_TOOLS: Download = {
  what: 'the tools for Python',
  tool: 'pip',
  folder: FOLDER,
  sources: [REQUIREMENTS],
  commands: [pipInstall(FOLDER, ['--requirement', REQUIREMENTS])],
};

/** With these variables, `python3` finds the tools and this checkout's `winnow_client`. */
export function pythonEnvironment(): NodeJS.ProcessEnv {
  return { ...process.env, PYTHONPATH: [resolve('src/python'), FOLDER].join(delimiter), PYTHONDONTWRITEBYTECODE: '1' };
}
