/** A service with keys in front of a mock cluster, for the tests of what `POST /v1/search` reads and counts. */
import { createHash } from 'node:crypto';
import { beforeAll, expect, onTestFinished } from 'vitest';
import { Winnow } from '../../../src/client/client.js';
import { type ApiKey, readApiKeys } from '../../../src/config/grant.js';
import { SEARCH_FRAMES, type SearchFrame } from '../../../src/api/browse/search.js';
import { checked } from '../../../src/api/check.js';
import { Stage } from '../../views/proxy/view-logs/stage.js';
import { ask, framesOfText } from '../../support/http-service.js';

export const CLUSTER = { broker: 'kafka', source: { stream: 'kafka' } };

/** A full hour. */
export const START_MS = 1_769_846_400_000;

const OWNER = `${reading('*')} admin source:read:*/*/* filter:admin:*/*/* filter:write:*/*/*`;

type Grants = Readonly<Record<string, string>>;

export interface Searched {
  readonly text: string;
  readonly begin: SearchFrame<'begin'>;
  readonly records: SearchFrame<'record'>[];
  readonly problems: SearchFrame<'problem'>[];
  readonly end: SearchFrame<'end'>;
}

/** Returns the grants to search these topics. */
export function reading(...topics: string[]): string {
  return ['scan', ...topics.map((topic) => `stream:kafka/${topic} broker:kafka/${topic}`)].join(' ');
}

function keysOf(grants: Grants): string[] {
  return Object.entries({ owner: OWNER, ...grants }).map(
    ([name, own]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${own}`,
  );
}

export class SearchStage extends Stage {
  readonly #grants: Grants;

  /** Each key is its own name. `owner` may do everything. */
  constructor(grants: Grants, env?: () => Record<string, string>) {
    super({ kafka: { private_bases: '*' }, env: () => ({ WINNOW_AUTH_KEYS: keysOf(grants).join(','), ...env?.() }) });
    this.#grants = grants;
    beforeAll(() => void (this.winnow = this.client('owner')));
  }

  client(token: string, through: typeof fetch = fetch): Winnow {
    return new Winnow({ address: this.service.address, token, fetch: through });
  }

  /** Changes some keys until the test ends. */
  regrant(changed: Grants): void {
    const renew = (grants: Grants): void => this.service.renewKeys(readApiKeys(keysOf(grants)) as ApiKey[]);
    renew({ ...this.#grants, ...changed });
    onTestFinished(() => renew(this.#grants));
  }

  /** Appends a record of so many minutes after the start. A new topic gets two partitions. */
  write(topic: string, minute: number, value: object | string, { partition = 0, key = 'k' } = {}): void {
    if (!this.broker.topics.has(topic)) this.broker.add(topic, { partitions: 2 });
    const each = { key, timestamp: START_MS + minute * 60_000 };
    this.broker.log(topic, partition).append([typeof value === 'string' ? value : JSON.stringify(value)], { each });
  }

  async send(key: string, method: string, path: string, body?: object): Promise<string> {
    const headers = { authorization: `Bearer ${key}` };
    return (await ask(this.service, { method, path, headers, ...(body && { body: JSON.stringify(body) }) })).text;
  }

  /** Returns the problem of a search, without what differs between requests. */
  async refusal(members: object, key = 'owner'): Promise<Record<string, unknown>> {
    const { request_id: _id, instance: _instance, ...problem } = JSON.parse(await this.#text(members, key));
    return problem;
  }

  /** Also checks each frame against its schema. */
  async search(members: object, key = 'owner'): Promise<Searched> {
    const text = await this.#text(members, key);
    const frames = framesOfText(text) as SearchFrame[];
    expect(frames[0], text.slice(0, 500)).toMatchObject({ frame: 'begin' });
    for (const frame of frames) {
      const schema = SEARCH_FRAMES.find(({ properties }) => properties.frame.const === frame.frame)!;
      checked({ ...schema, additionalProperties: false }, frame);
    }
    return {
      text,
      begin: frames[0] as Searched['begin'],
      records: frames.filter((one) => one.frame === 'record'),
      problems: frames.filter((one) => one.frame === 'problem'),
      end: frames.at(-1) as Searched['end'],
    };
  }

  #text(members: object, key: string): Promise<string> {
    const body = { ...CLUSTER, dialect: 'cel', filter_text: 'true', deadline_ms: 60_000, ...members };
    return this.send(key, 'POST', '/v1/search', body);
  }
}
