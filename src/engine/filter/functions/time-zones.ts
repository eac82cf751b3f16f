/** Computes a time zone's offset from UTC. Names are looked up in the time zone database that Node was built with. */
import { addSurcharge } from './surcharge.js';

/** Work units (8 ns each) for getting the UTC offset of a cached zone, which takes 3 to 8 µs. */
export const ZONE_OFFSET_WORK = 384;
const NAMED_ZONE_SURCHARGE = 640;
/** Looking up a new name takes 100 µs, also if there is no such zone. */
export const ZONE_LOOKUP_WORK = 2 ** 14;

const OFFSET = /^([+-]?)([01]?\d|2[0-3]):([0-5]\d)(?::(\d\d))?$/;
/** The longest name has 32 letters. */
const NAME = /^[a-z][\w+/-]{1,63}$/i;

/** The three-letter names in the IANA database. Node accepts more, and would read `BST` as Bangladesh's time. */
const SHORT_NAME = /^(?:CET|EET|EST|GMT|HST|MET|MST|PRC|ROC|ROK|UCT|UTC|WET)$/i;

/** Cached formatters by lower-case zone name. Only existing zones are cached, and there are about 600. */
const formats = new Map<string, Intl.DateTimeFormat>();

/** `zone` is a name such as `Europe/Berlin`, an offset such as `+05:30`, or empty for UTC. Others give undefined. */
export function offsetSecondsIn(zone: string, timeMs: number): number | undefined {
  if (zone === 'UTC' || zone === '') return 0;
  if (!NAME.test(zone)) return secondsIn(zone);
  addSurcharge(NAMED_ZONE_SURCHARGE);
  // It prints "2026, GMT+01:00", and in some versions only "2026, GMT" for no offset.
  const offset = formatOf(zone)?.format(timeMs).split('GMT')[1];
  return offset === undefined ? undefined : secondsIn(offset || '00:00');
}

function secondsIn(offset: string): number | undefined {
  const found = OFFSET.exec(offset);
  if (found === null) return undefined;
  const [, sign, hours, minutes, seconds = 0] = found;
  return (sign === '-' ? -1 : 1) * (Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds));
}

function formatOf(timeZone: string): Intl.DateTimeFormat | undefined {
  if (timeZone.length === 3 && !SHORT_NAME.test(timeZone)) return undefined;
  const key = timeZone.toLowerCase();
  try {
    if (!formats.has(key))
      formats.set(key, new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset', year: 'numeric' }));
  } catch (thrown) {
    if (!(thrown instanceof RangeError)) throw thrown;
  }
  return formats.get(key);
}
