/**
 * npm's `prepare` script. It builds after an install in a checkout, before `npm pack`, and during an install from git.
 *
 * `--omit=dev` leaves out the compiler, and `--omit=optional` the native parts of TypeScript 7 and the bundler. An
 * install in a checkout still succeeds then, but making a package fails, because that package could not run.
 *
 * This file is JavaScript because it runs before anything is compiled. Like `src/cli/main.ts`, it refuses a Node that is
 * too old, and so uses no syntax that Node 12 lacks.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';

const { npm_command: command, npm_config_global: global } = process.env;
const isGlobal = global === 'true';
const needsBundle = isGlobal || command === 'pack' || command === 'publish';
/** For an install from git, npm builds in a clone that it then deletes. */
const isTemporary = /[\\/]tmp[\\/]git-clone[^\\/]*$/.test(process.cwd());
const hasCompiler = existsSync('node_modules/typescript');

if (parseInt(process.versions.node) >= 26) {
  import('rolldown').then(
    () => prepare(true),
    () => prepare(false),
  );
} else {
  console.error(`winnow: Node ${process.versions.node} is too old. Use Node 26 or later.`);
  process.exitCode = 1;
}

function prepare(hasBundler) {
  if (hasCompiler && hasBundler) {
    run(`node src/build/build.js${isTemporary ? ' --package' : ''}`);
  } else if (needsBundle) {
    console.error(
      isGlobal
        ? 'winnow: npm does not install the build tools during a global install from git or from a folder. Make the ' +
            'package with "npm pack --allow-git=all GIT_URL" (in a checkout: "npm ci && npm pack"), then run ' +
            '"npm install -g ./winnow-*.tgz".'
        : 'winnow: the build tools are not installed. Run "npm ci" without --omit, then try again.',
    );
    process.exitCode = 1;
  } else if (hasCompiler) {
    console.error('winnow: the bundler is not installed, so only the command is built, and it will start more slowly.');
    run(
      'node node_modules/typescript/bin/tsc -p src/build/tsconfig.code.json && node dist/src/build/main.js --no-bundle',
    );
  } else {
    console.error(
      'winnow: the compiler is not installed, so nothing was built. To build, run "npm ci" without --omit.',
    );
  }
}

/** The output goes to standard error, because scripts read the name of the tarball from standard output. */
function run(line) {
  const { status } = spawnSync(line, { shell: true, stdio: ['ignore', 2, 2] });
  process.exitCode = status === null ? 1 : status;
}
