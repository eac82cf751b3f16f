/** Random filters in every language, about the theme of a log. Most of them require a text or a range of numbers. */
import type { PayloadCodec } from '../../../src/core/codecs.js';
import { pathText } from '../../../src/engine/filter/paths.js';
import type { Seeded } from '../random/seeded.js';
import { type Place, some, type Theme } from './documents.js';
import { type RandomLog, SCHEMA_IDS } from './logs.js';
import type { FilterEntry } from './passes.js';

const quoted = (value: unknown): string => JSON.stringify(value);

/** Picks from a theme. Texts come as JSON, which all languages read. */
class Picker {
  readonly random: Seeded;
  private readonly theme: Theme;

  constructor(random: Seeded, theme: Theme) {
    this.random = random;
    this.theme = theme;
  }

  one = <Choice>(...choices: Choice[]): Choice => this.random.pick(choices);
  text = (): string => quoted(this.random.pick(this.theme.words));
  texts = (): string[] => some(this.random, this.theme.words.length + 1, this.text);
  number = (): string => this.random.pick(this.theme.numbers) + (this.random.chance(0.2) ? 'e0' : '');
  textPlace = (): Place => this.random.pick(this.theme.textPlaces);
  numberPlace = (): Place => this.random.pick(this.theme.numberPlaces);

  /** Mostly a comparison that dull numbers fail. The names are those of <, <=, >, >= and ==. */
  order = (...names: [string, string, string, string, string]): string => {
    const isBelow = this.theme.dullNumber > 0 === this.random.chance(0.9);
    return this.one(...(isBelow ? names.slice(0, 2) : names.slice(2, 4)), names[4]);
  };
}

interface Language {
  /** Conditions that may give the prefilter something to search for, and others. */
  readonly leaves: (pick: Picker) => [sought: (() => string)[], others: (() => string)[]];
  readonly all: (parts: string[]) => string;
  readonly any: (parts: string[]) => string;
  readonly not: (part: string) => string;
}

const CEL: Language = {
  leaves({ one, text, texts, number, textPlace, numberPlace, order: orderOf }) {
    const field = (place: Place): string =>
      place
        .map((step, at) => (at === 0 ? step : /^[a-z]+$/.test(`${step}`) ? `.${step}` : `[${quoted(step)}]`))
        .join('');
    const order = (): string => orderOf('<', '<=', '>', '>=', '==');
    const holder = (): string => one('tags', 'tags', 'attrs', 'stock', 'payload', 'items[0]', field(textPlace()));
    return [
      [
        () => `${field(textPlace())} == ${text()}`,
        () => `${text()} == ${field(textPlace())}`,
        () => `${field(textPlace())} in [${texts().join()}]`,
        () => `${field(textPlace())}.${one('startsWith', 'endsWith', 'contains')}(${text()})`,
        () => `${text()} in ${holder()}`,
        () => `${holder()}.${one('exists', 'exists_one')}(e, ${one(`e == ${text()}`, `e.contains(${text()})`)})`,
        () => `items.exists(e, e.sku == ${text()}${one('', ` && e.qty ${order()} ${number()}`, ' || e.qty == 5')})`,
        () => `${one('attrs.exists(k, attrs[k]', '(payload', '(at', '(blob', '(attrs[b]')} == ${text()})`,
        () => `${field(numberPlace())} ${order()} ${number()}`,
        () => `${field(numberPlace())} ${order()} ${number()}`,
        () => `${field(numberPlace())} in [${number()}, ${one(number(), text())}]`,
        () => `search(${text()})`,
        () => `search(${text()}, "i")`,
      ],
      [
        () => `${field(textPlace())} ${one('!=', '<', '>=')} ${text()}`,
        () => `${one('string', 'json', 'bytes')}(${field(textPlace())}) == ${text()}`,
        () => `${field(textPlace())}.lowerAscii() == ${text()}`,
        () => `${field(textPlace())}.${one('upperAscii()', 'trim()', 'reverse()', 'substring(1)')} == ${text()}`,
        () => `${field(textPlace())}.split(${one('""', '"a"', '"-"')})[${one('0', '1')}] == ${text()}`,
        () => `${text()} in ${one(`(tags + [${text()}])`, `{${text()}: n}`, 'headers', `tags.map(e, ${text()})`)}`,
        () => `${one(`[${text()}, n]`, 'tags.map(e, e + "")', 'tags.filter(e, e != "")')}.exists(e, e == ${text()})`,
        () => `tags.exists(e, [e, ${text()}][1].contains(${text()}))`,
        () => `tags == [${texts().join()}]`,
        () => `${field(textPlace())}.matches("^[sl].*")`,
        () => `${field(textPlace())} == null`,
        () => `${one('json(a)', '(n > 5 ? tags : attrs)')}.exists(e, e == ${text()})`,
        () => `tags.all(e, e == ${text()})`,
        () => `${field(numberPlace())} ${one('!=', '+ 1 >', '* 2 ==')} ${number()}`,
        () => `${number()} ${order()} ${field(numberPlace())}`,
        () => `${one('headers.unit', 'record.key', 'record.key.a')} == ${text()}`,
        () => one('has(a)', 'size(pad) > 20', 'record.schema == "Order"', 'record.schema_id == 1', 'payload == null'),
      ],
    ];
  },
  all: (parts) => `(${parts.join(' && ')})`,
  any: (parts) => `(${parts.join(' || ')})`,
  not: (part) => `!(${part})`,
};

const CEL_ON_TEXT: Language = {
  ...CEL,
  leaves: ({ one, text, texts }) => [
    [
      () => `payload == ${text()}`,
      () => `payload in [${texts().join()}]`,
      () => `payload.${one('startsWith', 'endsWith', 'contains')}(${text()})`,
      () => `search(${text()}${one('', ', "i"')})`,
    ],
    [() => `${one('headers.unit', 'record.key')} == ${text()}`, () => one('size(payload) > 9', 'payload == null')],
  ],
};

const LASER: Language = {
  leaves({ one, text, texts, number, textPlace, numberPlace, order: orderOf }) {
    const literal = (value: string): string =>
      `{"kind":"${value.startsWith('"') ? 'string' : /[.e]/.test(value) ? 'double' : 'long'}","value":${value}}`;
    const list = (values: string[]): string => `{"kind":"list","value":[${values.map(literal).join()}]}`;
    const pred = (place: Place, op: string, value: string): string =>
      `{"pred":{"field":${quoted(pathText(place))},"op":"${op}","value":${value}}}`;
    const match = (kind: string, more = ''): string =>
      `{"text":{"field":${quoted(pathText(textPlace()))},"kind":"${kind}","pattern":${text()}${more}}}`;
    const order = (): string => orderOf('lt', 'lte', 'gt', 'gte', 'eq');
    return [
      [
        () => pred(textPlace(), one('eq', 'eq', 'prefix', 'contains'), literal(text())),
        () => pred(textPlace(), 'in', list(texts())),
        () => pred(['tags'], 'contains', literal(text())),
        () => match(one('equals', 'prefix', 'suffix', 'contains'), one('', '', ',"case_insensitive":true')),
        () => pred(numberPlace(), order(), literal(number())),
        () => pred(numberPlace(), order(), literal(number())),
        () => pred(numberPlace(), 'in', list([number(), one(number(), text())])),
      ],
      [
        () => pred(textPlace(), one('ne', 'lt', 'gte'), literal(text())),
        () => pred(textPlace(), 'eq', '{"kind":"null"}'),
        () => pred(one(['sizes'], numberPlace()), one('contains', 'ne'), literal(number())),
        () => `{"pred_as":${pred(numberPlace(), order(), literal('5')).slice(0, -1)},"coerce":{"kind":"number"}}}`,
        () => match(one('glob', 'regex')),
        () => `{"${one('present', 'absent')}":${quoted(pathText(textPlace()))}}`,
        () => `{"header":{"key":"unit","op":"eq","value":${literal(text())}}}`,
      ],
    ];
  },
  all: (parts) => `{"all":[${parts.join()}]}`,
  any: (parts) => `{"any":[${parts.join()}]}`,
  not: (part) => `{"not":${part}}`,
};

const WITH_DOLLARS: Omit<Language, 'leaves'> = {
  all: (parts) => `{"$and":[${parts.join()}]}`,
  any: (parts) => `{"$or":[${parts.join()}]}`,
  not: (part) => `{"$not":${part}}`,
};

const III: Language = {
  ...WITH_DOLLARS,
  leaves({ one, text, texts, number, textPlace, numberPlace, order: orderOf }) {
    const on = (place: Place, test: string): string => `{${quoted(['input', ...place].join('.'))}:{${test}}}`;
    const order = (): string => `"${orderOf('$lt', '$lte', '$gt', '$gte', '$eq')}":${number()}`;
    return [
      [
        () => on(textPlace(), `"${one('$eq', '$eq', '$prefix')}":${text()}`),
        () => on(textPlace(), `"$in":[${texts().join()}]`),
        () => on(['tags'], `"$any":{"$eq":${text()}}`),
        () => on(['items'], `"$any":{"@.sku":{"$eq":${text()}}${one('', `,"@.qty":{${order()}}`)}}`),
        () => on(numberPlace(), order()),
        () => on(numberPlace(), `"$in":[${number()},${one(number(), text(), 'null')}]`),
      ],
      [
        () => on(textPlace(), one(`"$ne":${text()}`, `"$nin":[${text()}]`, `"$gte":${text()}`, '"$exists":false')),
        () => on(one(['tags'], textPlace()), `"$eq":${one(`[${text()}]`, 'null')}`),
        () => on(['tags'], `"$any":{"$ne":${text()}}`),
        () => on(numberPlace(), `"$ne":${number()}`),
        () => `{"metadata.headers.unit":{"$eq":${text()}}}`,
      ],
    ];
  },
};

const NET: Language = {
  ...WITH_DOLLARS,
  leaves({ one, text, number, textPlace, numberPlace }) {
    const equal = (place: Place, value: string): string => `{"path":${quoted(place.join('.'))},"value":${value}}`;
    return [
      [() => equal(textPlace(), text()), () => equal(textPlace(), text()), () => equal(numberPlace(), number())],
      [() => equal([], text()), () => equal(one(['tags'], textPlace()), one(`[${text()}]`, 'null'))],
    ];
  },
};

function randomCondition(pick: Picker, language: Language): string {
  const { random } = pick;
  const [sought, others] = language.leaves(pick);
  const node = (depth: number, soughtShare: number): string => {
    if (depth === 0 || random.chance(0.5)) return random.pick(random.chance(soughtShare) ? sought : others)();
    if (random.chance(0.4)) return language.any(some(random, 3, () => node(depth - 1, soughtShare)));
    if (random.chance(0.1)) return language.not(pick.one(node(depth - 1, 0.5), language.not(node(0, 1))));
    const beside = some(random, 2, () => (random.chance(0.2) ? language.not(node(0, 1)) : node(depth - 1, 0.5)));
    return language.all(beside.toSpliced(random.below(beside.length + 1), 0, node(depth - 1, soughtShare)));
  };
  return node(2, 0.95);
}

/** Returns a filter that can read most of the log. It may be one that its language refuses. */
export function randomFilter(random: Seeded, theme: Theme, codec: PayloadCodec, log: RandomLog): FilterEntry {
  const pick = new Picker(random, theme);
  const isNamedBy = (...namings: string[]): boolean => log.producers.every(({ naming }) => namings.includes(naming));
  const takesSchemas = codec === 'avro' || codec === 'protobuf';
  const isCommon = codec === 'json' || codec === 'cbor' ? isNamedBy('bare') : takesSchemas && !log.world.registry;
  const dialect = pick.one(
    'cel',
    ...(isCommon && (!takesSchemas || isNamedBy('sid')) ? ['laser'] : []),
    ...(isCommon && (!takesSchemas || isNamedBy('sid', 'prefix', 'fingerprint', 'misled')) ? ['iii'] : []),
    ...(isCommon && codec === 'json' ? ['net'] : []),
  );
  const written = log.producers.flatMap(({ id }) => (log.world.folder?.has(id) === true ? [id] : []));
  const listed = [...new Set([...written, ...(codec === 'avro' && random.chance(0.3) ? [SCHEMA_IDS.codedAvro] : [])])];
  const mustList = takesSchemas && (dialect !== 'cel' || isNamedBy('bare'));
  const mayList = (takesSchemas || codec === 'auto') && listed.length > 0;
  const mayRead = (codec === 'avro' || codec === 'auto') && dialect !== 'laser' && log.world.folder !== undefined;
  const options = {
    codec,
    fault_policy: random.chance(0.06) ? 'pass' : pick.one('drop', 'drop', 'stop'),
    ...(random.chance(0.03) && dialect !== 'net' && { foreign_policy: 'pass' }),
    ...(random.chance(0.03) && dialect !== 'net' && dialect !== 'iii' && { mismatch_policy: 'pass' }),
    ...(mayList && (mustList || random.chance(0.4)) && { schema_refs: listed.toSorted((a, b) => a - b) }),
    ...(mayRead && random.chance(0.3) && { reader_schema: SCHEMA_IDS.reader }),
  };
  if (dialect === 'laser') {
    const expr = randomCondition(pick, LASER);
    return { filter_text: `{"v":1,"evaluator_version":1,"expr":${expr},${quoted(options).slice(1)}` };
  }
  const language = dialect === 'net' ? NET : dialect === 'iii' ? III : codec === 'text' ? CEL_ON_TEXT : CEL;
  const document = dialect === 'iii' && { document: 'input' };
  return { dialect, filter_text: randomCondition(pick, language), ...options, ...document };
}
