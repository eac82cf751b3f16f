/** The answer to a task whose thread was lost. */
import type { Problem } from '../../core/error-codes.js';

export const LOST_WORKER: Problem = {
  code: 'backend',
  retryable: true,
  detail: 'The worker stopped before it could answer. Try again.',
};
