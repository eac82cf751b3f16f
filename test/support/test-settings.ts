/**
 * The settings that test services start with. A busy machine can stall a process for seconds, so load shedding is off
 * and the timers are long. A test about one of them sets it again.
 */

/** For replicas of several releases, because an earlier one refuses a setting that it doesn't know. */
export const SETTINGS_OF_ANY_RELEASE = {
  WINNOW_HTTP_PORT: '0',
  WINNOW_POOL_WORKERS: '1',
  WINNOW_ADMISSION_LOOP_DELAY_MAX: '0ms',
  WINNOW_SLICE_KILL_AFTER: '60s',
  WINNOW_HTTP_HEADERS_TIMEOUT: '60s',
  WINNOW_HTTP_IDLE_TIMEOUT: '1h',
  WINNOW_KAFKA_TRANSFER_TIMEOUT: '10m',
} as const;

export const TEST_SETTINGS = { ...SETTINGS_OF_ANY_RELEASE, WINNOW_KAFKA_DRIFT_INTERVAL: '0s' } as const;

/**
 * For tests that check many views, and aren't about taking turns. A check builds its programs anew for each slice, and
 * on a busy machine that leaves a default slice time for only a few records.
 */
export const LONG_SLICES = { WINNOW_SLICE_TIME_MAX: '1s' } as const;
