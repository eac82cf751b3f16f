/** Computes a time zone's offset from UTC. Names are looked up in the time zone database that Node was built with. */
import { addSurcharge } from './surcharge.js';
import { unlessThrown } from '../../../core/unless-thrown.js';

/** Work units (8 ns each) for getting a UTC offset that isn't cached, which takes 3 to 8 µs. */
export const ZONE_OFFSET_WORK = 384;
const NAMED_ZONE_SURCHARGE = 640;
/** Looking up a new name takes 100 µs, also if there is no such zone. */
export const ZONE_LOOKUP_WORK = 2 ** 14;

const OFFSET = /^([+-]?)([01]?\d|2[0-3]):([0-5]\d)(?::(\d\d))?$/;
/** The longest name has 32 letters. */
const NAME = /^[a-z][\w+/-]{1,63}$/i;

/** The three-letter names in the IANA database. Node accepts more, and would read `BST` as Bangladesh's time. */
const SHORT_NAME = /^(?:CET|EET|EST|GMT|HST|MET|MST|PRC|ROC|ROK|UCT|UTC|WET)$/i;

/** A fixed offset in seconds, or a zone of the database. */
export type Zone = number | NamedZone;

interface NamedZone {
  /** Counts from 1. */
  readonly id: number;
  readonly format: Intl.DateTimeFormat;
}

/** By lower-case name. Only existing zones are cached, and there are about 600. */
const namedZones = new Map<string, NamedZone>();

/** `name` is a name such as `Europe/Berlin`, an offset such as `+05:30`, or empty for UTC. Others give undefined. */
export function findZone(name: string): Zone | undefined {
  if (name === 'UTC' || name === '') return 0;
  if (!NAME.test(name)) return secondsIn(name);
  const zone = findNamedZone(name);
  // A zone that exists is charged each time that its offset is computed.
  if (zone === undefined) addSurcharge(NAMED_ZONE_SURCHARGE);
  return zone;
}

/** Returns undefined if `findZone` does. It caches no offsets. */
export function offsetSecondsIn(name: string, timeMs: number): number | undefined {
  const zone = findZone(name);
  if (typeof zone !== 'object') return zone;
  addSurcharge(NAMED_ZONE_SURCHARGE);
  return formatOffset(zone, timeMs / 1000);
}

const DAY_SECONDS = 86_400;

/**
 * The cache of offsets has one entry for each hash of a zone and a day in UTC. That is 89 years of one zone, in 640 kB.
 * An entry has the zone's id, the day, the offsets at the day's start and end, and the first second of the later offset.
 *
 * That describes the whole day, because no zone changes its offset twice in a day. The closest changes are almost a
 * week apart, and a test checks that against Node's database.
 */
const CACHED_DAYS = 2 ** 15;
const [ZONE_ID, DAY, BEFORE, AFTER, CHANGE, ENTRY_WORDS] = [0, 1, 2, 3, 4, 5];
const days = new Int32Array(CACHED_DAYS * ENTRY_WORDS);

/**
 * A call is charged for formatting one date, but a new entry takes 2, or 19 on the day of a change. So this many calls
 * must pass for each of those before the next entry is made, and times that always miss cost at most an eighth more.
 */
const CALLS_PER_FORMAT = 8;
let callsToWait = 0;

/** Like `offsetSecondsIn`, for a time in whole seconds. */
export function cachedOffsetSeconds(zone: Zone, seconds: number): number {
  if (typeof zone === 'number') return zone;
  addSurcharge(NAMED_ZONE_SURCHARGE);
  if (callsToWait > 0) callsToWait -= 1;
  const day = Math.floor(seconds / DAY_SECONDS);
  const entry = ((day + Math.imul(zone.id, 0x9e3779b1)) & (CACHED_DAYS - 1)) * ENTRY_WORDS;
  if (days[entry + ZONE_ID] !== zone.id || days[entry + DAY] !== day) {
    if (callsToWait > 0) return formatOffset(zone, seconds);
    days.set(describeDay(zone, day), entry);
  }
  return days[entry + (seconds - day * DAY_SECONDS < days[entry + CHANGE]! ? BEFORE : AFTER)]!;
}

/** Returns an entry of the cache. It finds the second of a change by binary search. */
function describeDay(zone: NamedZone, day: number): number[] {
  const offsetAt = (second: number): number => {
    callsToWait += CALLS_PER_FORMAT;
    return formatOffset(zone, day * DAY_SECONDS + second);
  };
  let [early, late] = [0, DAY_SECONDS - 1];
  const [before, after] = [offsetAt(early), offsetAt(late)];
  if (before === after) return [zone.id, day, before, after, 0];
  while (late - early > 1) {
    const middle = (early + late) >> 1;
    if (offsetAt(middle) === before) early = middle;
    else late = middle;
  }
  return [zone.id, day, before, after, late];
}

/** Offsets change only at whole seconds. */
function formatOffset({ format }: NamedZone, seconds: number): number {
  // It prints "2026, GMT+01:00", and in some versions only "2026, GMT" for no offset.
  return secondsIn(format.format(Math.floor(seconds) * 1000).split('GMT')[1] || '00:00')!;
}

function secondsIn(offset: string): number | undefined {
  const found = OFFSET.exec(offset);
  if (found === null) return undefined;
  const [, sign, hours, minutes, seconds = 0] = found;
  return (sign === '-' ? -1 : 1) * (Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds));
}

function findNamedZone(timeZone: string): NamedZone | undefined {
  if (timeZone.length === 3 && !SHORT_NAME.test(timeZone)) return undefined;
  const create = (): NamedZone => ({
    id: namedZones.size + 1,
    format: new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset', year: 'numeric' }),
  });
  return unlessThrown(() => namedZones.getOrInsertComputed(timeZone.toLowerCase(), create), RangeError);
}
