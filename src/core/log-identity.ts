/**
 * A log's identity is a short text that distinguishes it from another log of the same name. The catalog keeps it beside
 * each stored offset, and continuations carry it. So no reader resumes at an old offset in a topic that was purged or
 * created again.
 *
 *     kafka=vPeOCWypqUOSepEvx0cbog               the topic's id
 *     kafka=vPeOCWypqUOSepEvx0cbog/7@90-120      and offsets 90 to 120 were written in leader epoch 7
 *     kafka=/7@90-120                            the same from a broker that gives topics no id
 *     iggy@120=9f3c01d2-1700000000000120/7680    fingerprint and timestamp of record 120, found at byte 7680 of its file
 *
 * Iggy gives its logs no id, so one record stands for the log. The byte position only saves a search and is never
 * compared. Nor is the epoch: only the partition's leader can say whether it still holds.
 */

/** Most bytes of an identity. The forms above take up to 73. */
export const LOG_IDENTITY_BYTES_MAX = 128;

/** Distinguishes a record from another one that later gets the same offset. */
export interface RecordStamp {
  readonly offset: number;
  /** 32 bits of its checksum and id, unsigned. */
  readonly fingerprint: number;
  /** Microseconds. */
  readonly timestamp: number;
  /** Where its frame or batch starts in its file. */
  readonly position: number;
}

/** Offsets `first` to `last` were written in this leader epoch. After a truncation they have another epoch. */
export interface EpochRun {
  readonly epoch: number;
  readonly first: number;
  readonly last: number;
}

export function identityOfTopic(topicId: string, run?: EpochRun): string {
  return `kafka=${topicId}${run === undefined ? '' : `/${run.epoch}@${run.first}-${run.last}`}`;
}

export function markOfIdentity(identity: string | null | undefined): EpochRun | undefined {
  const parts = /^kafka=[\w-]*\/(\d{1,9})@(\d{1,16})-(\d{1,16})$/.exec(identity ?? '');
  return parts === null ? undefined : { epoch: Number(parts[1]), first: Number(parts[2]), last: Number(parts[3]) };
}

/** Returns a page's identity fields. Clients compare `log_identity` between pages, so only `log_mark` has the epoch. */
export function identityMembers(identity: string | undefined): { log_identity?: string; log_mark?: string } {
  if (identity === undefined) return {};
  if (markOfIdentity(identity) === undefined) return { log_identity: identity };
  const topic = identity.slice(0, identity.indexOf('/'));
  return { ...(topic !== identityOfTopic('') && { log_identity: topic }), log_mark: identity };
}

/** The reverse of {@link identityMembers}. */
export function identityOfPage(page: { log_identity?: string; log_mark?: string }): string | undefined {
  return page.log_mark ?? page.log_identity;
}

export function identityOfStamp({ offset, fingerprint, timestamp, position }: RecordStamp): string {
  return `iggy@${offset}=${fingerprint.toString(16).padStart(8, '0')}-${timestamp}/${position}`;
}

/** Returns the record that an identity names, or undefined if it names none. */
export function stampOfIdentity(identity: string | null | undefined): RecordStamp | undefined {
  const parts = /^iggy@(\d{1,16})=([0-9a-f]{8})-(\d{1,20})\/(\d{1,15})$/.exec(identity ?? '');
  if (parts === null) return undefined;
  return {
    offset: Number(parts[1]),
    fingerprint: Number.parseInt(parts[2]!, 16),
    timestamp: Number(parts[3]),
    position: Number(parts[4]),
  };
}

/**
 * True if two identities can't belong to one log. False also if they can't be compared, as for two different offsets.
 */
export function areOfTwoLogs(a: string, b: string): boolean {
  const [placeA = '', valueA] = a.split(/[=/]/);
  const [placeB = '', valueB] = b.split(/[=/]/);
  if (placeA !== placeB) return placeA.split('@')[0] !== placeB.split('@')[0];
  return valueA !== valueB && valueA !== '' && valueB !== '';
}
