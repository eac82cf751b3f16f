/** Limits on how commands read pipes, compressed files and growing files, each with its reason. */

const KIB = 1024;

/** Bytes that are gathered for one request while the worker is busy. They take several times the request's own cost. */
export const CHUNK_BYTES = 4096 * KIB;

/** The time in which a stream gathers bytes if the worker keeps up. Each 64 KiB of a pipe would otherwise be a request. */
export const GATHER_MS = 10;

/** Bytes that are read or unpacked in one step, so that a small file that unpacks to terabytes takes no more memory. */
export const STEP_BYTES = 256 * KIB;

/** Up to this size, a file costs more to open than to search. So it is begun before its turn. */
export const SMALL_FILE_BYTES = 2048 * KIB;

/** The small files that are begun before their turn. With more workers, each gets one. */
export const FILES_AHEAD = 4;

/** How often a followed input is looked at. Polling also works on network and container mounts, which send no events. */
export const FOLLOW_POLL_MS = 200;

/** The last bytes read from a followed file are compared, to notice that it was emptied and has grown again. */
export const FOLLOW_TAIL_BYTES = KIB;

/** Longer records get no colours. They fill several screens, and the pattern that finds their fields needs a stack. */
export const COLOURED_CHARACTERS_MAX = 64 * KIB;
