/** A hook that loads a value for a component. A result that was requested for earlier inputs is never shown. */
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';

/** During the first load, `value` and `error` are both undefined. They are never both set. */
export interface Load<T> {
  readonly value: T | undefined;
  readonly error: Error | undefined;
  /** Loads again. The last result stays until the next one arrives. */
  readonly reload: () => void;
}

interface LoadResult<T> {
  /** Identifies the inputs that this result was loaded for. */
  readonly question: object;
  readonly value?: T;
  readonly error?: Error;
}

/** When polling, wait this many times as long as the load took, so that a costly one doesn't keep the service busy. */
const BACKOFF_FACTOR = 9;

/**
 * Calls `load` whenever `inputs` change. With `everyMs` it also polls, waiting at least that long after each result.
 */
export function useLoad<T>(
  load: (signal: AbortSignal) => Promise<T>,
  inputs: readonly unknown[],
  everyMs?: number,
): Load<T> {
  const question = useMemo(() => ({}), inputs);
  const [round, setRound] = useState(0);
  const [answer, setAnswer] = useState<LoadResult<T>>();
  const lastMs = useRef(0);
  const reload = (): void => setRound((last) => last + 1);
  useEffect(() => {
    const controller = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    // A hidden tab gets no animation frames, so polling pauses until the tab is shown.
    const again = (): void => void requestAnimationFrame(() => controller.signal.aborted || reload());
    const startMs = performance.now();
    const settle = (outcome: Omit<LoadResult<T>, 'question'>): void => {
      if (controller.signal.aborted) return;
      const tookMs = outcome.error ? 0 : performance.now() - startMs;
      // Back off only after two slow loads in a row. A single one may be a chance delay.
      const backoffMs = BACKOFF_FACTOR * Math.min(tookMs, lastMs.current);
      lastMs.current = tookMs;
      setAnswer({ question, ...outcome });
      if (everyMs !== undefined) timer = setTimeout(again, Math.max(everyMs, backoffMs));
    };
    load(controller.signal).then(
      (value) => settle({ value }),
      (thrown: unknown) => settle({ error: errorOf(thrown) }),
    );
    return () => {
      controller.abort();
      clearTimeout(timer);
    };
  }, [question, round]);
  const current = answer?.question === question ? answer : undefined;
  return { value: current?.value, error: current?.error, reload };
}

export function errorOf(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}
