/**
 * Random changes, lag, skips and resets, with Java's consumers behind the proxy. `why` must agree with what they
 * got.
 */
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { View } from '../../../src/client/view.js';
import type { WhyGroup } from '../../../src/api/view-why.js';
import type { Consumer } from '../../support/consumers/driver.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { Seeded } from '../../support/random/seeded.js';
import { eventually, Scene, type Topic } from './scene.js';

/** `live` always runs. The others lag: `late` began at the end, and `reset` is moved with Kafka's own client. */
const ROLES = ['live', 'lagging', 'late', 'reset'] as const;
type Role = (typeof ROLES)[number];

const [ROUNDS, KINDS, BROKEN] = [5, 3, '{"kind":'];

/** Records get this much time after the last change, in place of a sleep. */
const LATER_MS = 2000;

const filterOf = (kind: number) => ({ dialect: 'cel', filter: `kind == ${kind % KINDS}`, validate: 'all' }) as const;

let scene: Scene;

beforeAll(async () => {
  scene = await Scene.on(sharedBroker());
  await scene.listen();
}, 240_000);
afterAll(() => scene.stop());

class Story {
  end = 0;
  /** The broken record that is yet to be skipped. */
  stop: number | undefined;
  /** The records that were written during a change, and those that a reset has jumped over. */
  readonly racing = new Set<number>();
  readonly jumped = new Set<number>();
  readonly answers = new Set<string>();
  readonly view: View;
  readonly #consumers: Record<Role, Consumer[]> = { live: [], lagging: [], late: [], reset: [] };
  readonly #base: Topic;
  readonly #topic: Topic;

  constructor(base: Topic, topic: Topic) {
    this.#base = base;
    this.#topic = topic;
    this.view = scene.winnow.view(topic.name);
  }

  async write(values: readonly string[], aheadMs = LATER_MS): Promise<readonly number[]> {
    const records = values.map((value) => ({ value, timestamp: Date.now() + aheadMs }));
    this.end += values.length;
    return scene.official.produce({ topic: this.#base.name, records });
  }

  /** Lets a group read and commit as far as it can. */
  async run(role: Role): Promise<void> {
    const consumers = this.#consumers[role];
    const reading = { group: this.#groupOf(role), start: role === 'late' ? 'latest' : 'earliest' } as const;
    if (role !== 'live' || consumers.length === 0) consumers.push(scene.open('java', this.#topic, reading));
    await eventually(async () => expect(await this.#commitOf(role), role).toBe(this.stop ?? this.end));
    if (role !== 'live') await consumers.at(-1)!.close();
    // A status looks at the commits, which Winnow otherwise does every 3 s.
    await this.view.status();
  }

  async reset(offset: number): Promise<void> {
    for (let at = await this.#commitOf('reset'); at < offset; at++) this.jumped.add(at);
    await scene.official.commit({ topic: this.#topic.name, group: this.#groupOf('reset'), offset });
    await this.view.status();
  }

  async check(from = 0): Promise<void> {
    for (let offset = from; offset < this.end; offset++) {
      const { groups } = await this.view.why({ partition_id: 0, offset });
      for (const role of ROLES)
        this.#checkOne(
          role,
          offset,
          groups.find(({ group }) => group === this.#groupOf(role))!,
        );
    }
  }

  #checkOne(role: Role, offset: number, said: WhyGroup): void {
    const { answer, detail, verdicts, commit } = said;
    const hasGot = this.#consumers[role].some(({ records }) => records.some((one) => one.offset === offset));
    const isJumped = role === 'reset' && this.jumped.has(offset) && !hasGot;
    const message = `${role} at ${offset}, got: ${hasGot}, ${JSON.stringify(said)}`;
    this.answers.add(answer);
    if (answer === 'uncertain') {
      expect(role === 'reset' || (role === 'live' && this.racing.has(offset)), message).toBe(true);
      expect(new Set(verdicts.map(({ verdict }) => verdict === 'selected')).size, message).toBe(2);
    } else if (answer === 'not_read' || answer === 'stuck') {
      expect(commit, message).toBeLessThanOrEqual(offset);
      expect(answer === 'stuck', message).toBe(offset >= (this.stop ?? Infinity));
      if (hasGot) expect(detail, message).toContain('may have read it before');
    } else if (answer === 'selected' && isJumped) expect(detail, message).toContain('a reset or a seek jumped over it');
    else expect(hasGot, message).toBe(answer === 'selected');
  }

  #groupOf(role: Role): string {
    return `${this.#topic.name}-${role}`;
  }

  async #commitOf(role: Role): Promise<number> {
    return (await scene.official.committed(this.#groupOf(role)))[0]!;
  }
}

const seeds = Array.from({ length: fuzzScale(8) }, (_, at) => fuzzSeed(95) + at);

it.each(seeds)(
  'why agrees with the consumers, and is unsure only at a race or reset (seed %i)',
  FUZZ_SUITE,
  async (seed) => {
    const random = new Seeded(seed);
    const everyKind = Array.from({ length: KINDS }, (_, kind) => JSON.stringify({ kind }));
    const some = (): string[] => Array.from({ length: 3 }, () => random.pick([...everyKind, '{"kind":"one"}']));
    const base = await scene.topic();
    const story = new Story(base, await scene.view(base, filterOf(0)));
    const runAll = (roles: readonly Role[]) => Promise.all(roles.map((role) => story.run(role)));
    const runSome = () => runAll(ROLES.filter((role) => role === 'live' || random.chance(0.5)));
    await story.write(everyKind);
    await runAll(ROLES);
    const brokenRound = random.below(ROUNDS);
    for (let round = 0, kind = 0; round < ROUNDS; round++) {
      const from = story.end;
      kind += 1 + random.below(KINDS - 1);
      const [racing] = await Promise.all([story.write(some(), 0), story.view.change(filterOf(kind))]);
      for (const offset of racing) story.racing.add(offset);
      if (random.chance(0.6)) await story.reset(random.below(story.end));
      await story.write(everyKind);
      await story.run('live');
      await story.check(from);
      if (round === brokenRound || random.chance(0.2)) {
        [story.stop] = await story.write([BROKEN, ...everyKind]);
        await runSome();
        await eventually(async () => expect((await story.view.status()).stuck).toBe(true));
        await story.check();
        await story.view.skip(0, story.stop!);
        story.stop = undefined;
      }
      await runSome();
    }
    await runAll(ROLES);
    await scene.closeConsumers();
    await story.check();
    const definite = ['selected', 'rejected', 'left_out', 'stuck', 'not_read', 'before_start'];
    expect([...story.answers]).toEqual(expect.arrayContaining(definite));
  },
);
