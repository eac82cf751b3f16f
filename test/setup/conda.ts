/** What tests need from conda-forge, because Debian has no package of it, or not in the right version. */
import { cacheFolder, HELM_VERSION, IGGY_PYTHON_VERSION } from '../support/installed.js';
import type { Download } from './download.js';

export const HELM = condaDownload('Helm', HELM_VERSION, 'kubernetes-helm');
export const IGGY_PYTHON = condaDownload('Python', IGGY_PYTHON_VERSION, 'python', 'pip');
export const KUBERNETES = condaDownload('Kubernetes', '1.34.3', 'kubernetes-server', 'etcd=3.4.16');
export const ARCHIVE_TOOLS = condaDownload('rclone', '1.73.3', 'rclone', 'parallel=20260922');

function condaDownload(title: string, version: string, name: string, ...others: string[]): Download {
  const folder = cacheFolder(`${title.toLowerCase()}-${version}`);
  const create = ['micromamba', 'create', '--yes', '--quiet', '--override-channels', '--channel', 'conda-forge'];
  const commands = [[...create, '--prefix', folder, `${name}=${version}`, ...others]];
  return { what: `${title} ${version}`, tool: 'micromamba', folder, commands };
}
