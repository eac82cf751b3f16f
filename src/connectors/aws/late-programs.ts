/**
 * Kills a `credential_process` that takes too long. AWS's SDK waits for that program without a limit, and can't cancel
 * it. One that hangs would keep a command from ending, and a service would start one more with each lookup.
 */
import type { ChildProcess } from 'node:child_process';

/** When `late` aborts, kills each program that `work` has started or starts later. Other programs are left alone. */
export async function killChildrenOnAbort<Result>(late: AbortSignal, work: () => Promise<Result>): Promise<Result> {
  const { AsyncLocalStorage } = process.getBuiltinModule('node:async_hooks');
  const { subscribe, unsubscribe } = process.getBuiltinModule('node:diagnostics_channel');
  const within = new AsyncLocalStorage<true>();
  const note = (message: unknown): void => {
    if (within.getStore() === undefined) return;
    const child = (message as { process: ChildProcess }).process;
    // Node publishes the child just before it spawns it, so kill it a microtask later.
    if (late.aborted) queueMicrotask(() => end(child));
    else late.addEventListener('abort', () => end(child));
  };
  subscribe('child_process', note);
  try {
    return await within.run(true, work);
  } finally {
    unsubscribe('child_process', note);
  }
}

function end(child: ChildProcess): void {
  child.kill('SIGKILL');
  // The program may be a shell, whose own child still holds the pipes.
  for (const pipe of [child.stdin, child.stdout, child.stderr]) pipe?.destroy();
}
