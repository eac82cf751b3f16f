/** One life of a view: the real thing beside its model, and the objections that the checks have raised. */
import { randomBytes } from 'node:crypto';
import type { ViewHistory } from '../../../src/api/view-history.js';
import type { ViewStatus } from '../../../src/api/views.js';
import type { Cluster, Member, Subscription } from './cluster.js';
import { type Definition, definitionIn, differences, TENANT } from './definition.js';
import type { Group, Model, Side, Version } from './model.js';
import type { Situation } from './situations.js';
import type { Outcome, Site } from './site.js';

export interface Objection {
  /** The same for all lives that show the same fault, as far as a check can tell. */
  readonly kind: string;
  readonly detail: string;
}

export interface Backup {
  readonly file: string;
  readonly versions: readonly Version[];
  readonly isPaused: boolean;
}

const CHECKED_COMMANDS = /^(apply|view (create|change|undo)|filter register) /;

export class Life {
  readonly site: Site;
  readonly model: Model;
  readonly base = `life-${randomBytes(5).toString('hex')}`;
  readonly view = `${this.base}-for-${TENANT.name}`;
  readonly members = new Map<Group, Member>();
  readonly objections: Objection[] = [];
  readonly situations = new Set<Situation>();
  /** The commands that were run, and what the consumers got. */
  readonly diary: string[] = [];
  /** The names of its saved filters. */
  readonly savedFilters: string[] = [];
  backup: Backup | undefined;
  #last: { readonly status: ViewStatus; readonly diaryLength: number } | undefined;

  constructor(site: Site, model: Model) {
    this.site = site;
    this.model = model;
  }

  get cluster(): Cluster {
    return this.site.cluster;
  }

  /** The life goes on, so that one fault doesn't hide the next. */
  object(kind: string, detail: string): void {
    this.objections.push({ kind, detail });
    this.diary.push(`!!! ${kind}: ${detail}`);
  }

  /** Notes that a dangerous situation has come up. */
  note(situation: Situation): void {
    this.situations.add(situation);
  }

  nameOf({ policy }: Group): string {
    return `${this.base}-${policy}`;
  }

  subscriptionOf(group: Group, side: Side = group.side): Subscription {
    const [address, topic] =
      side === 'view' ? [this.site.service.kafkaAddress!, this.view] : [this.cluster.address, this.base];
    return { address, topic, group: this.nameOf(group), policy: group.policy, partitions: this.model.log.length };
  }

  /** Random definitions have many mistakes, whose effects the model knows. So a command overrules all that it can. */
  async run(...given: string[]): Promise<Outcome> {
    const words = CHECKED_COMMANDS.test(given.join(' ')) ? [...given, '--yes'] : given;
    const outcome = await this.site.run(...words);
    this.diary.push(`$ winnow ${words.join(' ')}`, ...(outcome.code === 0 ? [] : [outcome.said.trim()]));
    return outcome;
  }

  /** For a command without which the life can't go on. */
  async must(...words: string[]): Promise<Outcome> {
    const outcome = await this.run(...words);
    if (outcome.code !== 0) throw new Error(`winnow ${words.slice(0, 2).join(' ')} is refused.\n${outcome.said}`);
    return outcome;
  }

  /** It also makes the service look at the groups' offsets, as its timer would within seconds. */
  async status(query = ''): Promise<ViewStatus> {
    const status = JSON.parse(await this.site.ask(`/v1/views/${this.view}${query}`)) as ViewStatus;
    this.#last = { status, diaryLength: this.diary.length };
    return status;
  }

  /** Asks only if the diary has had an entry since the last status. */
  async recentStatus(): Promise<ViewStatus> {
    return this.#last?.diaryLength === this.diary.length ? this.#last.status : this.status();
  }

  readerIn({ groups }: ViewStatus, group: Group): ViewStatus['groups'][number] | undefined {
    return groups.find((one) => one.group === this.nameOf(group));
  }

  async stop(...groups: Group[]): Promise<void> {
    for (const group of groups) {
      await this.members.get(group)?.leave();
      this.members.delete(group);
    }
  }

  /** Running consumers stay in their groups, and keep their positions. */
  async restart(catalog?: string, beforeReaders?: () => Promise<unknown>): Promise<void> {
    this.checkLog();
    await this.site.start(catalog);
    this.diary.push('The service is restarted.');
    await beforeReaders?.();
    for (const [group, member] of this.members) await member.reconnect(this.subscriptionOf(group).address);
  }

  /** Notes that the view has a new definition, and objects unless it is `expected`. */
  async noteVersion(operation: string, expected: Definition): Promise<void> {
    const { changes } = JSON.parse(await this.site.ask(`/v1/views/${this.view}/history`)) as ViewHistory;
    if (this.model.versions.length === 0 || this.model.definition.saved)
      for (const record of this.model.log.flat()) this.model.olderThanView.add(record);
    this.model.versions.push({
      number: changes.findLast(({ kind }) => kind !== 'rewind')!.number,
      definition: expected,
    });
    await this.checkProperties(operation);
  }

  /** After an objection the model takes the view as it is. */
  async checkProperties(operation: string): Promise<void> {
    const { model } = this;
    const status = await this.recentStatus();
    const [found, expected] = [definitionIn(status), model.definition];
    const wrong = differences(found, expected);
    if (wrong.length > 0) {
      const texts = wrong.map(
        (name) => `${name} is ${JSON.stringify(found[name])}, not ${JSON.stringify(expected[name])}`,
      );
      this.object(`${operation} gives the wrong ${wrong.join(' and ')}`, texts.join('; '));
      Object.assign(model.version, { definition: found });
    }
    if (status.state !== (model.isPaused ? 'paused' : 'active'))
      this.object(`${operation} gives the wrong state`, status.state);
    model.isPaused = status.state === 'paused';
    if (status.topic !== this.base) this.object(`${operation} gives the wrong base`, status.topic);
  }

  checkLog(): void {
    for (const line of this.site.service.lines.splice(0))
      if (line.level === 'error') this.object(`the log says "${line.message}"`, JSON.stringify(line));
  }
}
