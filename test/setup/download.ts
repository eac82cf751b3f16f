/** One thing that the set-up fetches into the cache folder. */
import { pythonFolder } from '../support/installed.js';

/** Where each tool is told about a proxy or mirror. */
export const TOOL_SETTINGS = {
  Maven: '~/.m2/settings.xml',
  pip: '~/.config/pip/pip.conf',
  npm: '~/.npmrc',
  Go: 'GOPROXY',
  micromamba: '~/.condarc',
};

export interface Download {
  readonly what: string;
  readonly tool: keyof typeof TOOL_SETTINGS;
  readonly folder: string;
  /** Files of the checkout that the commands compile. If one changes, the folder is filled anew. */
  readonly sources?: readonly string[];
  readonly commands: readonly (readonly string[])[];
}

/** `dependencies` lists all that the library needs, each as NAME==VERSION, or names a file of them. */
export function pipDownload(library: string, version: string, dependencies: readonly string[] = []): Download {
  const folder = pythonFolder(library.replace(/\[.*/, '-extras'), version);
  const commands = [pipInstall(folder, [`${library}==${version}`, ...dependencies])];
  return { what: `${library} ${version}`, tool: 'pip', folder, commands };
}

/** Returns the command that installs exactly these wheels into `folder`. */
export function pipInstall(folder: string, requirements: readonly string[], python = 'python3'): string[] {
  const pip = [python, '-m', 'pip', 'install', '--quiet', '--upgrade', '--no-deps', '--only-binary=:all:'];
  return [...pip, '--target', folder, ...requirements];
}
