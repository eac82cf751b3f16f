/** The program of examples/nats/, as `npm run test:setup` builds it for the release suite. */
import { join } from 'node:path';
import type { Download } from '../../setup/download.js';
import { cacheFolder } from '../../support/installed.js';

export const NATS_FOLDER = 'examples/nats';
const FOLDER = cacheFolder('nats-example');
export const NATS_PROGRAM = join(FOLDER, 'nats-example');

export const NATS_EXAMPLE: Download = {
  what: 'NATS',
  tool: 'Go',
  folder: FOLDER,
  sources: ['go.mod', 'go.sum', 'main.go', 'plugin.go', 'channel.go'].map((file) => `${NATS_FOLDER}/${file}`),
  commands: [['go', '-C', NATS_FOLDER, 'build', '-buildvcs=false', '-o', NATS_PROGRAM]],
};
