/** Limits on how commands read pipes, compressed files and growing files, each with its reason. */

const KIB = 1024;

/** The most bytes in one scan request. Filtering them takes several times as long as the request's fixed overhead. */
export const CHUNK_BYTES = 4096 * KIB;

/** How long to collect bytes if the worker keeps up. Otherwise each 64 KiB from a pipe would be its own request. */
export const GATHER_MS = 10;

/** Bytes that are read or unpacked in one step, so that a small file that unpacks to terabytes takes no more memory. */
export const STEP_BYTES = 256 * KIB;

/** Up to this size, opening a file costs more than searching it, so it is opened while earlier ones are searched. */
export const SMALL_FILE_BYTES = 2048 * KIB;

/** How many small files are read ahead. If there are more workers than that, each worker gets one. */
export const FILES_AHEAD = 4;

/** Up to this size, starting a scan costs more than the filtering, so such files share one scan. */
export const TINY_FILE_BYTES = 64 * KIB;

/** Replaces FILES_AHEAD for tiny files, and so limits how many share a scan. */
export const TINY_FILES_AHEAD = 16;

/** How often a followed input is looked at. Polling also works on network and container mounts, which send no events. */
export const FOLLOW_POLL_MS = 200;

/** The last bytes read from a followed file are compared, to notice that it was emptied and has grown again. */
export const FOLLOW_TAIL_BYTES = KIB;

/** Longer records get no colours. They fill several screens, and could overflow the stack of the highlighting regex. */
export const COLOURED_CHARACTERS_MAX = 64 * KIB;
