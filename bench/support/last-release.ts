/** The build that a benchmark compares this one with, unless `--against` names another. */
import { join } from 'node:path';
import { cachedRelease } from '../../test/support/build-release.js';

export const LAST_RELEASE = { version: '0.9.0', commit: '00b8dad6' };

/** Returns the folder of its checkout. */
export async function builtLastRelease(): Promise<string> {
  console.error(`Comparing with ${LAST_RELEASE.version}, which is built on first use.`);
  try {
    return join(await cachedRelease(LAST_RELEASE.commit), '../../../..');
  } catch (cause) {
    const failure = `Building ${LAST_RELEASE.version} failed. It needs git's history and npm's registry.`;
    throw new Error(`${failure} Give a built checkout with --against DIR, or compare nothing with --alone.`, { cause });
  }
}
