/** Configuration: defaults, file, environment, and that everything unknown or out of range refuses by name. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { loadConfig } from '../../src/config/load.js';
import { defaultToml, withSettingsTable } from '../../src/build/settings-reference.js';
import { CATALOG_LIMITS } from '../../src/core/limits/catalog-limits.js';
import { problemOf } from '../../src/core/error-codes.js';

const folder = new URL('../../config/', import.meta.url);

function refusal(text: string, env: Record<string, string> = {}): string {
  try {
    loadConfig(text, env);
  } catch (thrown) {
    const problem = problemOf(thrown);
    expect(problem.code).toBe('invalid_request');
    return problem.detail;
  }
  throw new Error('the configuration was accepted');
}

describe('defaults', () => {
  it('config/default.toml equals the built-in defaults', () => {
    expect(loadConfig(readFileSync(new URL('default.toml', folder), 'utf8'), {})).toEqual(loadConfig('', {}));
  });

  it('the derived files are up to date (if not, run "npm run generate")', () => {
    expect(readFileSync(new URL('default.toml', folder), 'utf8')).toBe(defaultToml());
    const page = readFileSync(new URL('../docs/reference/configuration.md', folder), 'utf8');
    expect(page).toContain('| `http.headers_timeout` | `10s` | 10ms…1m | Timeout for');
    expect(page).toBe(withSettingsTable(page.replace(/^\| `http\.port`.*\n/m, '')));
  });

  it('the default is loopback, sixteen scans a shard and no key', () => {
    const config = loadConfig('', {});
    expect(config.http.host).toBe('127.0.0.1');
    expect(config.admission.scans_per_shard).toBe(16);
    expect(config.continuation.keys).toEqual([]);
    expect(config.slice).toEqual({
      records_max: 4096,
      bytes_max: 1_048_576,
      time_max: 10,
      kill_after: 2000,
    });
    expect(config.limits.batch_bytes_max).toBe(64 * 1_048_576);
    expect(config.http.msgpack_body_max).toBe(65 * 1_048_576);
  });

  it('the result is frozen all the way down', () => {
    const config = loadConfig('', { WINNOW_STORES_DATA: '/x' });
    expect(Object.isFrozen(config)).toBe(true);
    for (const part of Object.values(config)) expect(Object.isFrozen(part)).toBe(true);
    expect(Object.isFrozen(config.continuation.keys)).toBe(true);
  });
});

describe('reading', () => {
  it('the environment beats the file and the file beats the default', () => {
    const text = '[http]\nport = 1\n[slice]\ntime_max = "20ms"\n';
    const config = loadConfig(text, { WINNOW_HTTP_PORT: '0', PATH: '/bin' });
    expect(config.http.port).toBe(0);
    expect(config.slice.time_max).toBe(20);
  });

  it.each([
    ['64 MiB', 67_108_864],
    ['64MiB', 67_108_864],
    ['1.5 GiB', 1_610_612_736],
    ['2097152', 2_097_152],
  ])('a size of %s is read exactly', (written, bytes) => {
    expect(loadConfig('', { WINNOW_ADMISSION_INLINE_BYTES_MAX: written }).admission.inline_bytes_max).toBe(bytes);
  });

  it.each([
    ['500ms', 500],
    ['1.5s', 1500],
    ['1 m', 60_000],
  ])('a duration of %s is read exactly', (written, ms) => {
    expect(loadConfig('', { WINNOW_SLICE_KILL_AFTER: written }).slice.kill_after).toBe(ms);
  });

  it('a key that ends in _ms takes a bare number, another duration does not', () => {
    expect(loadConfig('[limits]\ndeadline_ms = 2500', {}).limits.deadline_ms).toBe(2500);
    expect(loadConfig('', { WINNOW_LIMITS_DEADLINE_MS: '2500' }).limits.deadline_ms).toBe(2500);
    expect(refusal('[slice]\nkill_after = 2')).toContain('slice.kill_after');
  });

  it.each(['127.0.0.1', '127.3.2.1', '::1', 'localhost'])('the host %s is loopback and needs no key', (host) => {
    expect(loadConfig('', { WINNOW_HTTP_HOST: host }).auth).toMatchObject({
      keys: [],
      jwt: undefined,
      allow_anonymous: false,
    });
  });

  it('another host is served with keys, or when anybody may ask', () => {
    const keys = `a sha256:${'0'.repeat(64)} admin`;
    expect(loadConfig('', { WINNOW_HTTP_HOST: '0.0.0.0', WINNOW_AUTH_KEYS: keys }).auth.keys).toHaveLength(1);
    expect(loadConfig('[http]\nhost = "::"\n[auth]\nallow_anonymous = true', {}).auth.allow_anonymous).toBe(true);
  });

  it('what commands read from the environment to find a service keeps none from starting', () => {
    expect(loadConfig('', { WINNOW_ADDRESS: 'http://127.0.0.1:1', WINNOW_TOKEN: 'key' })).toEqual(loadConfig('', {}));
  });

  it('stores come from the file and from the environment', () => {
    const config = loadConfig('[stores]\ncold_1 = "/cold"', { WINNOW_STORES_DATA: '/x' });
    expect(config.stores).toEqual({ cold_1: { folder: '/cold' }, data: { folder: '/x' } });
  });

  it('a store may say whose data it holds, and the stream of a Kafka one', () => {
    const text = '[stores]\na = "kafka /srv/kafka data"\nb = "kafka:my%20shop /srv/kafka"\nc = "iggy /iggy"';
    expect(loadConfig(text, { WINNOW_STORES_D: 'winnow /own' }).stores).toEqual({
      a: { folder: '/srv/kafka data', layout: 'kafka' },
      b: { folder: '/srv/kafka', layout: 'kafka', stream: 'my shop' },
      c: { folder: '/iggy', layout: 'iggy' },
      d: { folder: '/own', layout: 'winnow' },
    });
  });

  it('every absolute folder stays one, whatever it is called', () => {
    for (const path of ['/kafka /data', '/kafka:shop /x', '/ ', '/iggy']) {
      expect(loadConfig('', { WINNOW_STORES_DATA: path }).stores).toEqual({ data: { folder: path } });
    }
  });

  it('brokers come from the file and from the environment, which may hold their passwords', () => {
    const config = loadConfig('[brokers]\nmain = "kafka://one"', {
      WINNOW_BROKERS_CLOUD: 'kafkas://a:b@two?sasl=plain',
    });
    expect(config.brokers).toMatchObject({
      main: { addresses: [{ host: 'one', port: 9092 }] },
      cloud: { tls: {}, login: { user: 'a', password: 'b' } },
    });
  });

  it('there is no catalog unless a file or a URL names one, and a limit of 0 is none', () => {
    expect(loadConfig('', {}).catalog).toMatchObject({ file: '', url: '', ...CATALOG_LIMITS });
    const { catalog } = loadConfig('[catalog]\nfile = "/data/catalog.db"\nrevision_bytes = "0 B"\ndefinitions = 0', {});
    expect(catalog).toMatchObject({ file: '/data/catalog.db', revision_bytes: 0, definitions: 0 });
    const url = 'postgres://winnow:hunter2@db/winnow';
    expect(loadConfig('', { WINNOW_CATALOG_URL: url }).catalog.url).toBe(url);
  });

  it('lists are comma-separated in the environment, newest key first', () => {
    const config = loadConfig('', { WINNOW_CONTINUATION_KEYS: 'a'.repeat(16) + ', ' + 'b'.repeat(20) });
    expect(config.continuation.keys.map((key) => Buffer.from(key).toString())).toEqual([
      'a'.repeat(16),
      'b'.repeat(20),
    ]);
  });
});

describe('refusals', () => {
  it.each([
    ['[http]\nprot = 1', 'http.prot'],
    ['[htpp]\nport = 1', 'htpp'],
    ['port = 1', 'port'],
    ['[http]\nport = 65536', 'http.port'],
    ['[http]\nport = -1', 'http.port'],
    ['[http]\nport = 1.5', 'http.port'],
    ['[http]\nport = true', 'http.port'],
    ['[http]\nhost = ""', 'http.host'],
    ['[http]\njson_body_max = "9 MiB"', 'http.json_body_max'],
    ['[http]\njson_body_max = "8 MB"', 'http.json_body_max'],
    ['[limits]\ncount = 1001', 'limits.count'],
    ['[limits]\ncount = 0', 'limits.count'],
    ['[log]\nlevel = "loud"', 'log.level'],
    ['[pool]\nengine = "fast"', 'pool.engine'],
    ['[stores]\ndata = "relative"', 'stores.data'],
    ['[stores]\ndata = "kafka data"', 'stores.data'],
    ['[stores]\ndata = "redpanda /x"', 'stores.data'],
    ['[stores]\ndata = "iggy:shop /x"', 'stores.data'],
    ['[stores]\ndata = "kafka: /x"', 'stores.data'],
    ['[stores]\ndata = "kafka:a%2Fb /x"', 'stores.data'],
    ['[stores]\ndata = "kafka:.. /x"', 'stores.data'],
    ['[stores]\ndata = "kafka:%zz /x"', 'stores.data'],
    ['[stores]\n"a.b" = "/x"', 'stores.a.b'],
    ['[stores.data]\nx = 1', 'stores.data'],
    ['[brokers]\nmain = "localhost:9092"', 'brokers.main'],
    ['[brokers]\n-main = "kafka://host"', 'brokers.-main'],
    ['[brokers.main]\nx = 1', 'brokers.main'],
    ['[http.port]\nx = 1', 'http.port'],
    ['[continuation]\nkeys = "short"', 'continuation.keys'],
    ['[continuation]\nkeys = [1]', 'continuation.keys'],
    ['[http]\nport = 1\nport = 2', 'line 3'],
    ['[http]\nhost = "0.0.0.0"', 'http.host'],
    ['[http]\nhost = "::"', 'http.host'],
    ['[http]\nhost = "127.evil.example"', 'http.host'],
    ['[auth]\nkeys = ["hunter2"]', 'auth.keys'],
    ['[auth]\njwt_algorithm = "none"', 'auth.jwt_algorithm'],
    ['[auth]\njwt_algorithm = "HS256"', 'auth.jwt_key'],
    ['[auth]\njwt_algorithm = "HS256"', 'auth.jwt_issuer'],
    ['[auth]\njwt_algorithm = "HS256"', 'auth.jwt_audience'],
    ['[auth]\njwt_algorithm = "HS256"\njwt_key = "hunter2"', 'auth.jwt_key: the secret'],
    ['[auth]\njwt_key = "hunter2"', 'auth.jwt_algorithm: required'],
    ['[auth]\nallow_anonymous = "yes"', 'auth.allow_anonymous'],
    ['[catalog]\nfile = "catalog.db"', 'catalog.file'],
    ['[catalog]\nurl = "mysql://db"', 'catalog.url'],
    ['[catalog]\nfile = "/x"\nurl = "postgres://db/x"', 'catalog.url'],
    ['[catalog]\ndefinitions = -1', 'catalog.definitions'],
    [`[auth]\nallow_anonymous = true\nkeys = ["a sha256:${'0'.repeat(64)} admin"]`, 'auth.allow_anonymous'],
  ])('%j is refused and names the key', (text, name) => {
    expect(refusal(text)).toContain(name);
  });

  it.each(['WINNOW_HTTP_PROT', 'WINNOW_PORT', 'WINNOW_http_port', 'WINNOW_', 'WINNOW_HTTP_'])(
    'the variable %s is refused by its name',
    (variable) => {
      expect(refusal('', { [variable]: '1' })).toContain(variable);
    },
  );

  it('a variable with a name in lower case is told to use capitals', () => {
    expect(refusal('', { WINNOW_STORES_ev: '/data' })).toMatch(/all in capitals.*WINNOW_STORES_EV/);
  });

  it('every fault is named at once', () => {
    const detail = refusal('[http]\nport = "x"\nnope = 1', { WINNOW_LIMITS_COUNT: 'many' });
    for (const name of ['http.port', 'http.nope', 'limits.count']) expect(detail).toContain(name);
  });

  it('a secret is never repeated, not even by a syntax error beside it', () => {
    expect(refusal('[continuation]\nkeys = ["hunter2"]')).not.toContain('hunter2');
    expect(refusal('[catalog]\nfile = "/x"\nurl = "pg://a:hunter2@db/x"')).not.toContain('hunter2');
    expect(refusal('[brokers]\nmain = "kafka://a:hunter2@host"')).not.toContain('hunter2');
    expect(refusal('[auth]\njwt_algorithm = "HS256"\njwt_key = "hunter2"')).not.toContain('hunter2');
    expect(refusal('[auth]\nkeys = ["hunter2", "name hunter2 scan hunter2"]')).not.toContain('hunter2');
    expect(refusal('[continuation]\nkeys = ["hunter2hunter2hunter2", }')).not.toContain('hunter2');
  });
});
