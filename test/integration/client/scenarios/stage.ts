/** The built service in a process that can be killed, in front of Iggy's stand-in, with a topic for each scenario. */
import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { type ServiceProcess, startService } from '../../../support/service-process.js';
import { cel, type ConsumerGroup, Winnow } from '../../../../src/client/client.js';
import { LEASE_MS_MAX } from '../../../../src/core/limits/catalog-limits.js';
import { MAIN } from '../../../support/command.js';
import { IggyStandIn } from '../../../support/iggy/stand-in.js';
import type { StoredPartition } from '../../../support/iggy/stored-partition.js';
import { freePorts } from '../../../support/free-ports.js';
import { TEST_SETTINGS } from '../../../support/test-settings.js';
import { type Client, Driver, type Task } from './driver.js';

/** Who reads in a scenario. */
export interface Cast {
  readonly client: Client;
  readonly role: Task['role'];
}

interface DriverOptions extends Partial<Pick<Task, 'role' | 'leaseMs' | 'maxPollIntervalMs'>> {
  readonly heldAt?: string;
  readonly client?: Client;
  /** Makes a reader join the group, instead of naming all partitions. */
  readonly joins?: boolean;
}

export async function eventually(check: () => unknown): Promise<void> {
  await vi.waitFor(check, { timeout: 60_000 });
}

export class Stage {
  readonly drivers: Driver[] = [];
  iggy!: IggyStandIn;
  service!: ServiceProcess;
  private readonly folder = mkdtempSync(join(tmpdir(), 'winnow-scenarios-'));

  async start(): Promise<void> {
    this.iggy = await IggyStandIn.start();
    const [port] = await freePorts(1);
    await this.serve(String(port));
  }

  /** Kills the service, calls `meanwhile`, and starts another on the same port and catalog. */
  async crash(meanwhile: () => void): Promise<void> {
    process.kill(this.service.pid, 'SIGKILL');
    await expect(this.service.stop()).rejects.toThrow('SIGKILL');
    meanwhile();
    await this.serve(new URL(this.service.address).port);
  }

  /** Creates a topic with a partition for each of `logs`, and a group that wants the names that start with `a`. */
  async scene(cast: Cast, ...logs: readonly string[]): Promise<Scene> {
    const scene = new Scene(this, cast, logs);
    await scene.group.create({ filter: { ...cel`name.startsWith("a")`, fault_policy: 'stop' } });
    return scene;
  }

  async stop(): Promise<void> {
    await Promise.all(this.drivers.map((driver) => driver.kill()));
    await this.service.stop();
    await this.iggy.close();
    rmSync(this.folder, { recursive: true });
  }

  private async serve(port: string): Promise<void> {
    const settings = {
      ...TEST_SETTINGS,
      WINNOW_HTTP_PORT: port,
      WINNOW_BROKERS_MAIN: this.iggy.url(),
      WINNOW_CATALOG_FILE: join(this.folder, 'catalog.db'),
    };
    this.service = await startService(settings, [], MAIN);
  }
}

/** A topic with a partition for each of `logs`. Its group isn't created yet. */
export class Scene {
  readonly group: ConsumerGroup;
  private readonly winnow: Winnow;
  private readonly stage: Stage;
  private readonly cast: Cast;
  private readonly topic = randomUUID();
  private readonly partitions: readonly number[];

  constructor(stage: Stage, cast: Cast, logs: readonly string[]) {
    this.stage = stage;
    this.cast = cast;
    this.partitions = [...logs.keys()];
    stage.iggy.createTopic('shop', this.topic, logs.length);
    logs.forEach((names, partitionId) => this.append(partitionId, names));
    this.winnow = new Winnow({ address: stage.service.address });
    this.group = this.winnow.stream('shop').topic(this.topic, { broker: 'main' }).consumerGroup('g');
  }

  log(partitionId: number): StoredPartition {
    return this.stage.iggy.partition('shop', this.topic, partitionId);
  }

  /** Appends a record for each word. The word `broken` gives invalid JSON. */
  append(partitionId: number, names: string): void {
    const payloads = names.split(' ').map((name) => (name === 'broken' ? '{"name":"a' : JSON.stringify({ name })));
    this.log(partitionId).append(payloads);
  }

  /** Starts a driver. By default its lease outlasts the test, so only a hand-over moves its partitions. */
  start({ heldAt, client = this.cast.client, joins = false, ...more }: DriverOptions = {}): Driver {
    const { address } = this.stage.service;
    const { topic, partitions } = this;
    const task = {
      address,
      stream: 'shop',
      topic,
      role: this.cast.role,
      ...(!joins && { partitions }),
      leaseMs: LEASE_MS_MAX,
      ...more,
    };
    const driver = new Driver(client, task, heldAt);
    this.stage.drivers.push(driver);
    return driver;
  }

  /** Returns the partitions of each member, sorted. */
  async shares(): Promise<number[][]> {
    const shares: number[][] = [];
    for await (const { members = [] } of this.winnow.groups({ stream: 'shop', topic: this.topic, group: 'g' })) {
      shares.push(...members.map(({ partitions }) => partitions));
    }
    return shares.toSorted();
  }

  /** Waits until the group has stored these offsets, by default the last of each partition. */
  async stored(offsets: readonly number[] = this.partitions.map((id) => this.log(id).end - 1)): Promise<void> {
    await eventually(async () => expect(await this.group.offsets()).toEqual(new Map(offsets.entries())));
  }
}
