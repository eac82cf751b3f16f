/**
 * `winnow filter …` and `winnow group …` against a whole service. They run in this process, because a process for each of
 * them takes longer than all the rest; one test runs the built program as a person does.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { ConsumerGroup, GroupFilter, type GroupStatus, type ResetGroup, Winnow } from '../../src/client/client.js';
import { type Ended, winnow } from '../support/command.js';
import { type FleetService, fleetService } from '../support/client/fleet-service.js';
import { runHere } from './run-here.js';
import { ANY_MISTAKE } from '../support/overrule.js';

let fleet: FleetService;
let folder: string;

beforeAll(async () => {
  fleet = await fleetService();
  folder = mkdtempSync(join(tmpdir(), 'winnow-saved-'));
  // Where the commands find the service when nothing is said.
  process.env['WINNOW_ADDRESS'] = fleet.service.address;
});
afterAll(async () => {
  delete process.env['WINNOW_ADDRESS'];
  rmSync(folder, { recursive: true });
  await fleet.stop();
});

/** Runs a command to its end; `-` among its words stands for a file with `input`. */
function run(parts: readonly string[], input = ''): Promise<Ended> {
  const file = join(folder, 'input');
  writeFileSync(file, input);
  return runHere(parts.map((part) => (part === '-' ? file : part)));
}

/** A filter document. */
const on = (field: string): string =>
  JSON.stringify({ v: 1, evaluator_version: 1, codec: 'json', expr: { present: field } });

/** What a command prints, which has to end well. */
async function done(parts: readonly string[], input = ''): Promise<string> {
  const clientWarning = vi.spyOn(console, 'warn');
  const isChecked = parts[0] === 'group' && ['create', 'configure'].includes(parts[1]!);
  const ended = await run([...parts, ...(isChecked ? ['--yes'] : [])], input);
  expect(clientWarning.mock.calls).toEqual([]);
  clientWarning.mockRestore();
  // These filters and names are made up, so the checks before a change warn. `check/` tests those.
  const others = ended.error.replaceAll(
    /^(?:warning|note) +(no_record_fits|\w*records_unreadable|stream_missing)\. .*\n/gm,
    '',
  );
  expect([ended.code, others], parts.join(' ')).toEqual([0, '']);
  return ended.out;
}

/** The JSON objects that it prints, one a line. */
async function objects(parts: readonly string[], input = ''): Promise<Record<string, unknown>[]> {
  const lines = (await done([...parts, '--json'], input)).split('\n').slice(0, -1);
  return lines.map((line) => JSON.parse(line) as Record<string, unknown>);
}

/** What a command says when it is refused. */
async function refused(parts: readonly string[], input = ''): Promise<string> {
  const { code, out, error } = await run(parts, input);
  expect([code, out], parts.join(' ')).toEqual([2, '']);
  return error;
}

describe('winnow filter', () => {
  it('registers, lists, shows, revises, pauses, archives and drops a filter by its name', async () => {
    const [made] = await objects(['filter', 'register', 'modes', '-', '--description', 'first\u001b[2J'], on('mode'));
    expect(made).toMatchObject({ name: 'modes', revision: 1, state: 'active' });
    const id = String(made!['id']);
    await done(['filter', 'register', 'modes-2', '-'], on('mode'));
    const table = (await done(['filter', 'list', '--name', 'mode'])).split('\n');
    expect(table[0]).toBe('id  name     state   revision  group  description');
    expect(table[2]).toBe(' 1  modes    active         1         first\\u001b[2J');
    expect(await done(['filter', 'describe', 'modes', 'second'])).toContain('\ndescription  second\n');
    expect(await objects(['filter', 'revise', 'modes', '-'], on('battery'))).toMatchObject([{ revision: 2 }]);
    expect(await refused(['filter', 'revise', 'modes', '-', '--after', '1'], on('battery'))).toMatch(
      /^winnow filter revise: /,
    );
    expect(await done(['filter', 'disable', id, '1'])).toMatch(/^state +disabled$/m);
    expect(await done(['filter', 'show', 'modes'])).toMatch(
      /\n\nrevision {2}created .*\n +2 .* enabled .*\n +1 .* disabled /,
    );
    expect(await done(['filter', 'enable', 'modes', '1'])).toMatch(/^state +enabled$/m);
    expect(await done(['filter', 'show', id, '--revision', '1'])).toMatch(/^text .*"present":"mode"/m);
    expect(await refused(['filter', 'show', id, '--revision', '3'])).toContain('has no revision 3');
    expect(await objects(['filter', 'archive', 'modes'])).toMatchObject([{ state: 'archived' }]);
    expect(await objects(['filter', 'drop', 'modes'])).toMatchObject([{ state: 'dropped' }]);
    expect(await objects(['filter', 'list', '--state', 'dropped'])).toMatchObject([{ name: 'modes' }]);
  });

  it('says what the service refuses, and where in the filter', async () => {
    expect(await refused(['filter', 'show', 'nobody'])).toBe(
      'winnow filter show: No filter is called "nobody". List the saved filters with: winnow filter list\n',
    );
    const wrong = on('mode').replace('present', 'absnt');
    expect(await refused(['filter', 'register', 'wrong', '-'], wrong)).toMatch(/\nwinnow filter register: +at \/expr/);
    expect(await refused(['filter', 'list', '--address', 'localhost'])).toContain(
      'Invalid service address "localhost"',
    );
  });

  it('runs in a process of its own, with a filter from standard input', async () => {
    const { code, out, error } = await winnow(['filter', 'register', 'piped', '-'], on('mode'));
    expect([code, error]).toEqual([0, '']);
    expect(out).toMatch(/^name +piped$/m);
  });

  it('sends the writer schemas that a filter is checked against', async () => {
    const schemas = join(folder, 'schemas');
    mkdirSync(schemas);
    writeFileSync(
      join(schemas, '7.sighting.avsc'),
      '{"type":"record","name":"Sighting","fields":[{"name":"count","type":"int"}]}',
    );
    const filter = (field: string): string =>
      JSON.stringify({ v: 1, evaluator_version: 1, codec: 'avro', schema_refs: [7], expr: { present: field } });
    const command = ['filter', 'register', 'sightings', '-'];
    expect(await refused(command, filter('count'))).toContain('7');
    expect(await refused([...command, '--schemas', schemas], filter('cuont'))).toContain('count');
    expect(await run([...command, '--schemas', schemas], filter('count'))).toEqual({
      code: 0,
      out: expect.stringMatching(/^name +sightings$/m),
      error: expect.stringMatching(/^warning +\/codec: stricter_rules\..*\n$/),
    });
  });

  it('sends what stands beside a filter of another language', async () => {
    const net = ['filter', 'register', 'net-modes', '-', '--dialect', 'net', '--codec', 'json'];
    await done(net, '{"path":"mode","value":"safe"}');
    const [shown] = await objects(['filter', 'show', 'net-modes']);
    expect(shown!['revisions']).toMatchObject([{ dialect: 'net', beside: { codec: 'json' } }]);
  });
});

describe('winnow group', () => {
  const names = (group: string): string[] => ['fleet', 'telemetry', group];

  it('creates a group with its filter, shows, releases and deletes it', async () => {
    const life = names('life');
    expect(await done(['group', 'create', ...life])).toMatch(/^runs +nothing: it reads unfiltered$/m);
    const [made] = await objects(['group', 'create', ...life, '-'], on('mode'));
    expect(made).toMatchObject({ group: 'life', binding: { revision: 1 } });
    expect(await objects(['group', 'show', ...life])).toEqual([{ ...made, warnings: undefined }]);
    expect(await done(['group', 'release', ...life])).toMatch(/^runs +nothing/m);
    await done(['group', 'configure', ...life, '-'], on('mode'));
    expect(await done(['group', 'delete', ...life, '--only-filter'])).toMatch(/^runs +nothing/m);
    expect(await done(['group', 'delete', ...life])).toContain(`deleted  ${life.join('/')}`);
    expect(await refused(['group', 'show', ...life])).toMatch(/^winnow group show: /);
  });

  it('binds a saved filter in its highest revision or another one', async () => {
    await done(['filter', 'register', 'shared', '-'], on('mode'));
    await done(['filter', 'revise', 'shared', '-'], on('battery'));
    for (const group of ['newest', 'older']) await done(['group', 'create', ...names(group)]);
    const saved = ['--saved', 'shared'];
    const [newest] = await objects(['group', 'configure', ...names('newest'), ...saved]);
    const [older] = await objects(['group', 'configure', ...names('older'), ...saved, '--revision', '1']);
    expect([newest, older]).toMatchObject([{ binding: { revision: 2 } }, { binding: { revision: 1 } }]);
    expect(await refused(['group', 'configure', ...names('older')])).toContain('either a file or --saved');
    expect(await refused(['group', 'configure', ...names('older'), ...saved, '--codec', 'cbor'])).toContain(
      'need a filter',
    );
  });

  it('leaves no group if its filter is refused', async () => {
    await refused(['group', 'create', ...names('refused'), '--where', 'a > 1', '--codec', 'avro', '--schema-ref', '9']);
    expect(await refused(['group', 'show', ...names('refused')])).toMatch(/^winnow group show: /);
  });

  describe('configure --replace', () => {
    const replace = (group: string, ...more: string[]): string[] => [
      'group',
      'configure',
      ...names(group),
      '--replace',
      ...more,
    ];
    const groupOf = (group: string) =>
      new Winnow({ address: fleet.service.address }).stream('fleet').topic('telemetry').consumerGroup(group);
    const filterOf = async (group: string) => (await groupOf(group).filter().get()).revision;

    it('swaps the filter, keeps the offsets, and says from where it applies', async () => {
      await done(['group', 'create', ...names('swap'), '--where', 'a == 1']);
      await done(['group', 'ack', ...names('swap'), '--partition', '0', '--offset', '4']);
      expect(await refused(['group', 'configure', ...names('swap'), '--where', 'a == 2'])).toContain('--replace');
      expect(await done(replace('swap', '--where', 'a == 2'))).toMatch(/applies from each consumer's position on.*\n$/);
      expect((await filterOf('swap')).filter_text).toBe('a == 2');
      expect(await objects(['group', 'offsets', ...names('swap')])).toEqual([{ partition_id: 0, offset: 4 }]);
    });

    it('keeps the text and the options that are not repeated, until --reset-options', async () => {
      await done(['group', 'create', ...names('keep'), '--where', 'a == 1', '--codec', 'cbor']);
      await done(replace('keep', '--fault-policy', 'drop'));
      expect(await filterOf('keep')).toMatchObject({
        filter_text: 'a == 1',
        beside: { codec: 'cbor', fault_policy: 'drop' },
      });
      await done(replace('keep', '--where', 'a == 2'));
      expect(await filterOf('keep')).toMatchObject({
        filter_text: 'a == 2',
        beside: { codec: 'cbor', fault_policy: 'drop' },
      });
      await done(replace('keep', '--reset-options'));
      expect(await filterOf('keep')).toMatchObject({
        filter_text: 'a == 2',
        beside: { codec: 'auto', fault_policy: 'stop' },
      });
      await refused(replace('keep'));
    });

    it("isn't needed to change validate, which a filter without it leaves alone", async () => {
      const configure = (...more: string[]) => done(['group', 'configure', ...names('fast'), ...more], on('mode'));
      await done(['group', 'create', ...names('fast'), '-'], on('mode'));
      await done(['group', 'ack', ...names('fast'), '--partition', '0', '--offset', '4']);
      await configure('--fast');
      await configure('-');
      expect((await filterOf('fast')).beside).toEqual({ validate: 'candidates' });
      await configure('-', '--validate', 'all');
      expect((await filterOf('fast')).beside).toEqual({ validate: 'all' });
      expect(await objects(['group', 'offsets', ...names('fast')])).toEqual([{ partition_id: 0, offset: 4 }]);
    });

    it("doesn't lose the options of another language unasked", async () => {
      await done(['group', 'create', ...names('laser'), '-'], on('mode'));
      expect(await refused(replace('laser', '--where', 'a == 1'))).toContain('Add --reset-options');
      await done(replace('laser', '--where', 'a == 1', '--reset-options'));
      expect((await filterOf('laser')).dialect).toBe('cel');
    });

    it("doesn't bring back a filter that someone else has replaced meanwhile", async () => {
      await done(['group', 'create', ...names('race'), '--where', 'a > 1']);
      const read = await groupOf('race').filter().get();
      vi.spyOn(GroupFilter.prototype, 'get').mockImplementationOnce(async () => {
        await groupOf('race')
          .filter()
          .configure({ dialect: 'cel', filter: 'a > 9' }, { replace: true, ...ANY_MISTAKE });
        return read;
      });
      await refused(replace('race', '--fault-policy', 'drop'));
      expect((await filterOf('race')).filter_text).toBe('a > 9');
    });
  });

  it('tries its filter on a record and on a range, with the exit codes of the local commands', async () => {
    const tried = names('tried');
    await done(['group', 'create', ...tried, '-'], on('mode'));
    const test = (payload: string): Promise<Ended> =>
      run(['group', 'test', ...tried, '--payload', '-', '--header', 'a:uint=18446744073709551615'], payload);
    expect(await test('{"mode":"safe"}')).toMatchObject({ code: 0, out: expect.stringMatching(/^selected /) });
    expect((await test('{}')).code).toBe(1);

    const file = join(folder, 'lines.ndjson');
    writeFileSync(file, '{"mode":1}\n{"a":1}\n');
    const local = await done(['group', 'preview', ...tried, file]);
    expect(local).toMatch(/^examined 2 = 1 matched \+ 1 rejected/);
    const log = 'fleet/telemetry/0/00000000000000000000.log';
    const inStore = ['group', 'preview', ...tried, log, '--store', 'data', '--examine', '3', '--records', '1'];
    expect(await done(inStore)).toMatch(/^examined 3 = 2 matched[^]*\noffset 0 {2}selected/);
  });

  it('stores offsets under the policy of now, or refuses those of another one', async () => {
    const read = names('read');
    await done(['group', 'create', ...read, '-', '--generation', 'g1'], on('mode'));
    const ack = ['group', 'ack', ...read, '--partition', '3', '--offset'];
    expect(await done([...ack, '41'])).toBe('partition 3 is done up to 41\n');
    expect(await objects([...ack, '7'])).toEqual([{ partition_id: 3, offset: 41 }]);
    expect(await refused([...ack, '50', '--policy-generation', '77'])).toMatch(/^winnow group ack: /);
    expect(await refused([...ack, '50', '--generation', 'g0'])).toMatch(/^winnow group ack: /);
    expect(await done(['group', 'offsets', ...read])).toBe('partition  done up to\n        3          41\n');
    expect(await objects(['group', 'offsets', ...read])).toEqual([{ partition_id: 3, offset: 41 }]);
  });

  it("shows a Kafka group's commits, or why it can't, and reports no move that didn't happen", async () => {
    const kafka = names('kafka');
    const [group] = await objects(['group', 'create', ...kafka]);
    const status = (more: object) =>
      vi.spyOn(Winnow.prototype, 'groups').mockImplementationOnce(async function* () {
        yield { ...group, offsets_in_kafka: true, partitions: [], ...more } as unknown as GroupStatus;
      });
    status({ partitions: [{ partition_id: 0 }, { partition_id: 1, stored_offset: 8 }] });
    expect(await objects(['group', 'offsets', ...kafka])).toEqual([{ partition_id: 1, offset: 8 }]);
    status({ problem: { code: 'unavailable', detail: 'No broker.' } });
    expect(await refused(['group', 'offsets', ...kafka])).toContain('No broker.');
    status({ lag: 3 });
    expect(await done(['group', 'show', ...kafka])).toMatch(/^lag +3$/m);

    const reset = (reply: object): Promise<Ended> => {
      vi.spyOn(ConsumerGroup.prototype, 'reset').mockResolvedValueOnce({ reset: reply } as ResetGroup);
      return run(['group', 'reset', ...kafka, '--partition', '0', '--to', 'earliest']);
    };
    expect((await reset({ stuck_cleared: true })).out).toMatch(
      /^partition 0 is no longer marked as stuck; .* not moved\n$/,
    );
    expect((await reset({ kafka_unmoved: true })).error).toContain('Kafka listener have not moved');
  });

  it('goes on in a partition where it is told to, in either direction', async () => {
    const moved = names('moved');
    await done(['group', 'create', ...moved]);
    const reset = ['group', 'reset', ...moved, '--partition', '0', '--to'];
    expect(await done([...reset, 'latest'])).toBe('partition 0 goes on at offset 7; nothing was stored\n');
    expect(await done([...reset, '3'])).toBe('partition 0 goes on at offset 3; it was done up to 6\n');
    expect(await done([...reset, '2023-11-14T22:13:21Z', '--store', 'data'])).toBe(
      'partition 0 goes on at offset 7; it was done up to 2\n',
    );
    expect(await done([...reset, 'earliest'])).toBe(
      'partition 0 goes on at the first record that is retained; it was done up to 6\n',
    );
    expect(await objects([...reset, '5'])).toMatchObject([{ group: 'moved', reset: { stored_offset: 4 } }]);
    expect(await done([...reset, '2023-11-14T22:13:21.000677Z'])).toContain('goes on at offset 7');
    expect(await refused([...reset, 'yesterday'])).toContain('--to takes earliest, latest, an offset or a time');
    expect(await refused([...reset, '2023-11-14T22:13:21'])).toContain('2023-11-14T22:13:21');
    expect(await refused([...reset, 'latest', '--store', 'nowhere'])).toMatch(/nowhere|store/);
  });
});

describe('winnow filter drop', () => {
  /** Creates a group with a filter, and returns the filter's id. */
  async function used(group: string): Promise<string> {
    await done(['group', 'create', 's', 't', group, '-'], on('mode'));
    return String((await objects(['filter', 'list']))[0]!['id']);
  }

  /** Drops a filter on a terminal where somebody types `typed`. */
  async function onTerminal(typed: string, ...parts: string[]): Promise<Ended & { questions: number }> {
    const write = vi.fn<() => boolean>();
    const spies = [
      vi
        .spyOn(process, 'stdin', 'get')
        .mockReturnValue(Object.assign(Readable.from([typed]), { isTTY: true }) as never),
      vi.spyOn(process, 'stderr', 'get').mockReturnValue({ isTTY: true, write } as never),
    ];
    try {
      return { ...(await run(['filter', 'drop', ...parts])), questions: write.mock.calls.length };
    } finally {
      for (const spy of spies) spy.mockRestore();
    }
  }

  it('names the groups, and releases them for a script only with --yes', async () => {
    const id = await used('scripted');
    for (const flags of [[], ['--unused'], ['--unused', '--yes']])
      expect(await refused(['filter', 'drop', id, ...flags])).toMatch(/1 group.*--yes/s);
    expect(await done(['filter', 'show', id])).toMatch(/^used by +s\/t\/scripted$/m);
    expect(await done(['filter', 'drop', id, '--yes'])).toMatch(/^released +s\/t\/scripted$/m);
  });

  it('releases groups on a terminal only after a yes', async () => {
    const id = await used('asked');
    for (const typed of ['n\n', '\n', '']) {
      expect(await onTerminal(typed, id)).toMatchObject({
        code: 2,
        questions: 1,
        error: expect.stringContaining('s/t/asked'),
      });
    }
    expect(await onTerminal('y\n', id)).toMatchObject({
      code: 0,
      questions: 1,
      out: expect.stringContaining('released'),
    });
  });

  it("doesn't ask with --yes, or about a filter without groups", async () => {
    expect(await onTerminal('', await used('agreed'), '--yes')).toMatchObject({ code: 0, questions: 0 });
    await done(['filter', 'register', 'idle', '-'], on('mode'));
    expect(await onTerminal('', 'idle')).toMatchObject({ code: 0, questions: 0 });
  });
});
