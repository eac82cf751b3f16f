/**
 * The records of a topic, and what each reader wants of them. The topic repeats one cycle of `orbit` records, so that
 * the producer only copies bytes. Plain JavaScript decides which records a reader must get.
 */
import { hash } from 'node:crypto';
import { decodeHeaderBlock, textHeaders } from '../../../src/engine/segment/header-block.js';
import { payloadInCodec } from '../../../test/support/datasets/orbit-codecs.js';
import { ORBIT_SCHEMA_IDS } from '../../../test/support/datasets/orbit-schemas.js';
import { ORBIT_CARGO, ORBIT_SLOTS, orbitDataset } from '../../../test/support/datasets/orbit.js';

export const CYCLE_RECORDS = ORBIT_SLOTS;

export interface CycleRecord {
  readonly key?: string;
  readonly value: Uint8Array;
  /** The length of the value without HIDDEN_FIELDS, as the codec's library encodes it. */
  readonly rewrittenBytes: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly change: Change;
}

/** What the filters read of a payload. */
export interface Change {
  readonly [field: `tenant_of_${number}`]: string;
  readonly table: string;
  readonly op: string;
  readonly changed: readonly string[];
  readonly before: { readonly mode: string };
  readonly after: { readonly mode: string };
  readonly source: { readonly region: string; readonly slot: number };
  readonly cargo: { readonly kind: string; readonly mass_kg: string } | null;
}

export interface Wish {
  /** `Readers.java` knows the same filters by these names. */
  readonly name: string;
  readonly cel: string;
  wants(change: Change, headers: CycleRecord['headers']): boolean;
  /** The value that the reader must get for a record that it wants, unless that is the stored one. */
  edited?(change: Change): Uint8Array | undefined;
}

/** Brings the average payload from 600 to 630 bytes. */
const FLEET_EXTRA_BYTES = 28;
/** Their average is 3, and a lone view has that too. */
const SLOT_PERCENTS = [3, 1, 5, 2, 4];
/** A prime, so that no two of 9,500 views have the same filter. */
const SLOT_STRIDE = 997;
const SLOT_STARTS = 9500;

/** Avro and Protobuf name their schema as Confluent's serializers do. */
const PREFIXES = {
  json: Uint8Array.of(),
  avro: Uint8Array.of(0, 0, 0, 0, ORBIT_SCHEMA_IDS.avro),
  protobuf: Uint8Array.of(0, 0, 0, 0, ORBIT_SCHEMA_IDS.protobuf, 0),
};

/** They are short and lie in three objects, so hiding them spares the proxy little. */
export const HIDDEN_FIELDS = ['before.mode', 'after.mode', 'source.region'];
/** Finds those in the JSON of a record, each with a comma. */
const HIDDEN_MEMBERS = /"(?:mode|region)":"[^"]*",|,"(?:mode|region)":"[^"]*"/g;

interface CycleOptions {
  readonly isFleet: boolean;
  readonly codec: keyof typeof PREFIXES;
  readonly tenantCounts?: readonly number[];
}

/** The records of `fleet` have headers, and no others do. */
export function cycleOf({ isFleet, codec, tenantCounts = [] }: CycleOptions): CycleRecord[] {
  const lots = shuffledPlaces();
  const json = orbitDataset({ extraBytes: isFleet ? FLEET_EXTRA_BYTES : 0 });
  const valueOf = (payload: Uint8Array): Uint8Array => Buffer.concat([PREFIXES[codec], payloadInCodec(codec, payload)]);
  return Array.from({ length: CYCLE_RECORDS }, (_, index) => {
    const { payload: change, headers } = json.record(index);
    // Each number of tenants has a field, so that sides with different numbers can read the same topic.
    const tenants = tenantCounts.map((count) => `"tenant_of_${count}":"t${lots[index]! % count}",`);
    const payload = Buffer.concat([Buffer.from(`{${tenants.join('')}`), change.subarray(1)]);
    const hidden = Buffer.from(payload)
      .toString()
      .replaceAll(HIDDEN_MEMBERS, (member) => (codec === 'avro' ? member.replace(/:".*"/, ':""') : ''));
    return {
      value: valueOf(payload),
      rewrittenBytes: valueOf(Buffer.from(hidden)).length,
      headers: isFleet ? headersAsText(headers) : {},
      change: JSON.parse(Buffer.from(payload).toString()) as Change,
    };
  });
}

/** All tenants get about as many records, at irregular times. */
export function shuffledPlaces(): number[] {
  const lots = Array.from({ length: CYCLE_RECORDS }, (_, place) => hash('sha1', String(place)));
  return [...lots.keys()].sort((one, other) => (lots[one]! < lots[other]! ? -1 : 1));
}

/** Kafka's headers have no types. */
function headersAsText(block: Uint8Array): Record<string, string> {
  const headers = textHeaders(decodeHeaderBlock(block, 0, block.length)!);
  const textOf = (key: string): string => String((headers.get(key) as { value: unknown }).value);
  return Object.fromEntries(['event.type', 'unit', 'severity', 'region'].map((key) => [key, textOf(key)]));
}

/** Keeps 1 to 5 % by a range of numbers. No search for text can rule a record out, so every payload is parsed. */
export function slotWish(view: number, percent: number = SLOT_PERCENTS[view % SLOT_PERCENTS.length]!): Wish {
  const from = (view * SLOT_STRIDE) % SLOT_STARTS;
  const to = from + (percent * ORBIT_SLOTS) / 100;
  return {
    name: `slots-${from}-${to}`,
    cel: `source.slot >= ${from} && source.slot < ${to}`,
    wants: ({ source }) => source.slot >= from && source.slot < to,
  };
}

export function tenantWish(tenant: number, count: number): Wish {
  const [field, value] = [`tenant_of_${count}`, `t${tenant}`] as const;
  return { name: `tenant-${count}-${tenant}`, cel: `${field} == "${value}"`, wants: (one) => one[field] === value };
}

const SAFE_UPDATE = 'table == "satellites" && op == "u" && after.mode == "safe"';
const isSafeUpdate = ({ table, op, after }: Change): boolean =>
  table === 'satellites' && op === 'u' && after.mode === 'safe';

/** The four groups of `orbit`, which keep 0.2, 0.9, 3 and 8.3 %. */
export const FLEET_WISHES: readonly Wish[] = [
  {
    name: 'safe-mode-entered',
    cel: `${SAFE_UPDATE} && "mode" in changed && before.mode != "safe"`,
    wants: (change) => isSafeUpdate(change) && change.changed.includes('mode') && change.before.mode !== 'safe',
  },
  {
    name: 'thruster-alarms',
    cel: 'headers.unit == "thruster" && int(headers.severity) >= 2',
    wants: (_, { unit, severity }) => unit === 'thruster' && Number(severity) >= 2,
  },
  { name: 'safe-mode-updates', cel: SAFE_UPDATE, wants: isSafeUpdate },
  {
    name: 'heavy-cargo',
    cel:
      `source.region == "${ORBIT_CARGO.region}" && cargo.kind in ${JSON.stringify(ORBIT_CARGO.kinds)} && ` +
      `double(cargo.mass_kg) >= ${ORBIT_CARGO.massKg}`,
    wants: ({ source, cargo }) =>
      source.region === ORBIT_CARGO.region &&
      cargo !== null &&
      ORBIT_CARGO.kinds.includes(cargo.kind) &&
      Number(cargo.mass_kg) >= Number(ORBIT_CARGO.massKg),
  },
];
