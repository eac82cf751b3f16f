/** Subscribers' filters of several kinds, in CEL, as event-ruler's rules and in plain JavaScript, with their messages. */
import { webhooksDataset } from '../../../test/support/datasets/webhooks.js';
import { Seeded } from '../../../test/support/random/seeded.js';

export interface Message {
  readonly tenant: string;
  readonly score: number;
  readonly level: number;
  readonly path: string;
  readonly ip: string;
  readonly user: { readonly name: string };
  readonly tags: readonly string[];
  readonly items: readonly { readonly sku: string }[];
}

/** Each function takes the number of a subscriber. */
export interface FilterKind {
  readonly name: string;
  cel(n: number): string;
  /** Absent if event-ruler can't express the filter. */
  rule?(n: number): object;
  matches(n: number, message: Message): boolean;
  /** Returns what is sent for the message at this offset, if that has another shape. */
  reshape?(message: Message, offset: number): object;
}

const REGIONS = ['east', 'west', 'north'];

/** Subscriber `n` has the addresses from `4096 * n` on, in 10.0.0.0/8. */
const subnetOf = (n: number): string => `10.${n >> 4}.${(n & 15) << 4}.0/20`;

const TAG: FilterKind = {
  name: 'a tag',
  cel: (n) => `"x${n}" in tags`,
  rule: (n) => ({ tags: [`x${n}`] }),
  matches: (n, { tags }) => tags.includes(`x${n}`),
};

const WEBHOOKS = webhooksDataset();

export const FILTER_KINDS: readonly FilterKind[] = [
  {
    name: 'an equality and a range',
    cel: (n) => `tenant == "t${n}" && score < 50`,
    rule: (n) => ({ tenant: [`t${n}`], score: [{ numeric: ['<', 50] }] }),
    matches: (n, { tenant, score }) => score < 50 && tenant === `t${n}`,
  },
  {
    name: 'a range',
    cel: (n) => `level >= ${100 * n} && level < ${100 * n + 100}`,
    rule: (n) => ({ level: [{ numeric: ['>=', 100 * n, '<', 100 * n + 100] }] }),
    matches: (n, { level }) => Math.floor(level / 100) === n,
  },
  {
    name: 'a prefix',
    cel: (n) => `path.startsWith("/v1/east/${n}/")`,
    rule: (n) => ({ path: [{ prefix: `/v1/east/${n}/` }] }),
    matches: (n, { path }) => path.startsWith(`/v1/east/${n}/`),
  },
  {
    name: 'a suffix',
    cel: (n) => `path.endsWith("/${n}/orders")`,
    rule: (n) => ({ path: [{ suffix: `/${n}/orders` }] }),
    matches: (n, { path }) => path.endsWith(`/${n}/orders`),
  },
  {
    name: 'one of two equalities',
    cel: (n) => `tenant == "t${n}" || user.name == "U${n}"`,
    rule: (n) => ({ $or: [{ tenant: [`t${n}`] }, { user: { name: [`U${n}`] } }] }),
    matches: (n, { tenant, user }) => tenant === `t${n}` || user.name === `U${n}`,
  },
  TAG,
  {
    name: 'a field of a list element',
    cel: (n) => `items.exists(i, i.sku == "S-${n}")`,
    rule: (n) => ({ items: { sku: [`S-${n}`] } }),
    matches: (n, { items }) => items.some(({ sku }) => sku === `S-${n}`),
  },
  {
    name: 'an address range',
    cel: (n) => `cidr("${subnetOf(n)}").containsIP(ip)`,
    rule: (n) => ({ ip: [{ cidr: subnetOf(n) }] }),
    matches: (n, { ip }) => 16 * Number(ip.split('.')[1]) + (Number(ip.split('.')[2]) >> 4) === n,
  },
  {
    name: 'an equality in lower case',
    cel: (n) => `user.name.lowerAscii() == "u${n}"`,
    rule: (n) => ({ user: { name: [{ 'equals-ignore-case': `u${n}` }] } }),
    matches: (n, { user }) => user.name.toLowerCase() === `u${n}`,
  },
  {
    name: 'one of 64 regexes, and a range',
    cel: (n) => `path.matches("^/v1/[a-z]+/${n % 64}/") && level >= ${100 * n} && level < ${100 * n + 10_000}`,
    matches: (n, { path, level }) => level >= 100 * n && level < 100 * n + 10_000 && path.includes(`/${n % 64}/`),
  },
  { ...TAG, name: 'a tag, in messages of 50 bytes', reshape: ({ score, tags }) => ({ score, tags }) },
  {
    ...TAG,
    name: 'a tag, in one of ten messages with a webhook',
    reshape: ({ tags }, offset) => ({
      event: offset % 10 === 0 ? JSON.parse(Buffer.from(WEBHOOKS.record(offset).payload).toString()) : null,
      tags,
    }),
  },
];

/** Returns messages of about 550 bytes, whose values are spread evenly over the subscribers. */
export function createMessages(count: number, subscribers: number): Message[] {
  const random = new Seeded(131);
  const any = (): number => random.below(subscribers);
  return Array.from({ length: count }, (_, at) => ({
    id: `order-${1_000_000 + at}`,
    created_at: new Date(Date.UTC(2026, 0, 1, 0, 0, at)).toISOString(),
    tenant: `t${any()}`,
    score: random.below(100),
    level: random.below(100 * subscribers),
    path: `/v1/${random.pick(REGIONS)}/${any()}/${random.pick(['orders', 'refunds'])}`,
    ip: `10.${(any() >> 4) & 255}.${random.below(256)}.${random.below(256)}`,
    user: { name: `U${any()}`, country: 'DE', agent: 'Mozilla/5.0 (X11; Linux x86_64) Gecko/20100101 Firefox/140.0' },
    tags: [`x${any()}`, 'web', `y${any()}`],
    items: Array.from({ length: 3 }, (__, place) => ({
      sku: `${place === at % 3 ? 'S' : 'T'}-${any()}`,
      quantity: 1 + place,
      price_cents: 1999 + at,
    })),
    note: 'Leave the parcel with a neighbour if nobody is at home, and ring twice.',
  }));
}
