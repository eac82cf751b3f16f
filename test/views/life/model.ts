/** What a user knows of a view's life: what was written, which definitions ran, and what each group has got. */
import type { Definition } from './definition.js';
import {
  encoded,
  type LogRecord,
  type RenamedField,
  type Row,
  rowOf,
  type TransactionEnd,
  type Write,
} from './records.js';

export const POLICIES = ['earliest', 'latest'] as const;
export type Policy = (typeof POLICIES)[number];
export type Side = 'view' | 'base';

/** A definition, with its number in `winnow view history`. */
export interface Version {
  readonly number: number;
  readonly definition: Definition;
}

/** A group has read past a record on the view. */
export interface Pass {
  readonly record: LogRecord;
  readonly version: Version;
  readonly isDelivered: boolean;
}

/** There is one group for each `auto.offset.reset`. */
export class Group {
  readonly policy: Policy;
  side: Side;
  /** By partition: it must get every match from here on. A `latest` group has none until it starts. */
  owedFrom: (number | undefined)[] = [];
  /** By partition: where a copy has put it when it first came to the view. Only a reset takes it further back. */
  movedInAt: (number | undefined)[] = [];
  hasStarted = false;
  /** False until it first has offsets on the view. */
  knowsView = false;
  /** True once anything but reading has moved it. */
  wasMoved = false;
  /** All that it has got, on either side. */
  readonly had = new Set<LogRecord>();
  /** What it has got and committed since it was last moved. */
  readonly committed = new Set<LogRecord>();
  /** Since the view's history began. */
  passes: Pass[] = [];
  /** The rows of its copy of the table, each with the version that delivered it. */
  readonly table = new Map<number, Version>();

  constructor(policy: Policy, side: Side) {
    this.policy = policy;
    this.side = side;
    this.forgetOffsets();
  }

  noteMove(): void {
    this.wasMoved = true;
    this.committed.clear();
  }

  forgetOffsets(): void {
    this.owedFrom = this.policy === 'earliest' ? [0, 0] : [];
    this.movedInAt = [];
    this.committed.clear();
  }
}

export class Model {
  /** By partition and offset. It keeps what retention has deleted. */
  readonly log: LogRecord[][];
  readonly logStarts: number[];
  readonly rows = new Map<number, Row>();
  readonly groups: Readonly<Record<Policy, Group>>;
  /** Oldest first. The last one runs. */
  versions: Version[] = [];
  isPaused = false;
  isBaseOpen = false;
  /** The field that the producer now writes under its new name. */
  renamed: RenamedField | undefined;
  /** The rename that the status must warn of while the view has only the old name. `offset` is its first record's. */
  drift: { readonly field: RenamedField; readonly offset: number; isOver: boolean } | undefined;
  /** How the open transaction will end. It is undefined while none is open. */
  transactionEnd: TransactionEnd | undefined;
  readonly skipped = new Set<LogRecord>();
  /** Records from before the view was made, or before it had a filter of its own. */
  readonly olderThanView = new Set<LogRecord>();
  /** Records that a group may have read under a definition, or after a reset, that the catalog has lost. */
  readonly forgotten = new Set<LogRecord>();
  /** By `CONTEXT VALUE`. */
  readonly hashes = new Map<string, string>();

  constructor(partitions: number, sides: Readonly<Record<Policy, Side>>) {
    this.log = Array.from({ length: partitions }, () => []);
    this.logStarts = this.log.map(() => 0);
    this.groups = { earliest: new Group('earliest', sides.earliest), latest: new Group('latest', sides.latest) };
  }

  get version(): Version {
    return this.versions.at(-1)!;
  }

  get definition(): Definition {
    return this.version.definition;
  }

  /** By partition: the last stable offset, which is as far as the groups can read. */
  get ends(): number[] {
    return this.log.map((records) => records.find(({ state }) => state === 'open')?.offset ?? records.length);
  }

  hasOpenTransaction(partition: number): boolean {
    return this.log[partition]!.some(({ state }) => state === 'open');
  }

  get allGroups(): Group[] {
    return Object.values(this.groups);
  }

  /** From the log's start to the last stable offset. */
  get retained(): LogRecord[] {
    return this.log.flatMap((records, partition) => records.slice(this.logStarts[partition], this.ends[partition]));
  }

  append(write: Write, state: 'committed' | 'open'): LogRecord {
    const { id, kind } = write;
    const before = this.rows.get(id) ?? null;
    const change = {
      id,
      before,
      after: kind === 'delete' && before ? null : rowOf(write, this.renamed),
      isBroken: kind === 'broken',
    };
    if (!change.isBroken && (state === 'committed' || this.transactionEnd === 'commit')) {
      if (change.after === null) this.rows.delete(id);
      else this.rows.set(id, change.after);
    }
    const partition = id % this.log.length;
    const record = { ...change, ...encoded(change), state, partition, offset: this.log[partition]!.length };
    this.log[partition]!.push(record);
    return record;
  }

  endTransaction(): void {
    for (const records of this.log) {
      const open = records.filter(({ state }) => state === 'open');
      for (const record of open) record.state = this.transactionEnd === 'commit' ? 'committed' : 'aborted';
      if (open.length > 0) records.push({ ...open[0]!, state: 'marker', offset: records.length });
    }
    this.transactionEnd = undefined;
  }

  /** The catalog no longer knows how the groups got where they are. */
  forgetTrails(): void {
    for (const record of this.log.flat()) this.forgotten.add(record);
    for (const group of this.allGroups) Object.assign(group, { movedInAt: [], wasMoved: true });
  }

  forgetHistory(): void {
    this.forgetTrails();
    this.versions = [];
    for (const group of this.allGroups) group.passes = [];
  }
}
