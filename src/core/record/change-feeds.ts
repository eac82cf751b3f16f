/**
 * The CDC formats (change feeds) and Debezium connectors that Winnow knows. All checks for data leaks and all advice
 * take their facts from here.
 *
 * Paths begin at the event, which is the payload or the `payload` of Connect's envelope.
 */

type Steps = readonly string[];

/** A member whose value tells the kind of an event. */
export interface Mark {
  readonly path: Steps;
  readonly values: readonly (string | boolean)[];
}

/** How much of a row's state before a change the database, or its CDC tool, reports. */
export interface OldRows {
  /**
   * - `whole`: every column, unless the setting was changed.
   * - `with_setting`: whole only with the setting.
   * - `without_large`: a large column that didn't change is null or a placeholder.
   * - `changed`: only the columns that changed.
   * - `optional`: none, unless the setting asks for them.
   */
  readonly extent: 'whole' | 'with_setting' | 'without_large' | 'changed' | 'optional';
  /** The setting that makes old rows as complete as possible. Messages put it after the word "needs". */
  readonly setting?: string;
  /** Sentences that a user must know about them. */
  readonly risk?: string;
}

/**
 * How an entry was verified. `run`: tests run the tool. `recorded`: on its recorded events. `read`: from docs or
 * source.
 */
export type Evidence = 'run' | 'recorded' | 'read';

export interface ChangeFeed {
  readonly name: string;
  /** An object is an event of this feed if it has all paths of one of these lists. */
  readonly signs: readonly (readonly Steps[])[];
  /** The member with the row. Without one, the event is the row. */
  readonly row?: string;
  /** The member with the row before an update. */
  readonly oldRow?: string;
  /** For Debezium, the connector decides. */
  readonly oldRows?: OldRows;
  /** True if `row` and `oldRow` are lists, with all rows that one statement has changed. */
  readonly hasRowLists?: boolean;
  readonly updateMark: Mark;
  /** A delete event has at least one of these. */
  readonly deleteMarks: readonly Mark[];
  /** True if a delete has its row where other events have theirs, so that a test of the row matches it. */
  readonly deleteHasRow: boolean;
  /** Where the SQL statement may be, with the values of any row in it. */
  readonly statements: readonly Steps[];
  /** The members that hold metadata. They contain no data of the row, except in an SQL statement. */
  readonly metadata: Steps;
  /** True if its JSON may leave out a column that is NULL. */
  readonly absentMeansNull: boolean;
  /** True if no setting makes it write records with keys. */
  readonly lacksKeys?: boolean;
  readonly evidence: Evidence;
}

export interface Connector {
  readonly name: string;
  readonly oldRows: OldRows;
  /** True if rows are documents, in which any field may be absent. Its events hold them as JSON texts. */
  readonly hasDocuments?: boolean;
  /** True if large columns have placeholders even with the setting for old rows. */
  readonly keepsPlaceholders?: boolean;
  /** The member of `source` that has the statement. */
  readonly statement?: string;
  readonly evidence: Evidence;
}

const OF_BINLOG: OldRows = {
  extent: 'whole',
  setting: 'binlog_row_image=FULL',
  risk: 'That is the default. With another value, events lack columns or have placeholders.',
};

/** By `source.connector`. Any other is unverified. */
export const CONNECTORS: ReadonlyMap<string, Connector> = new Map(
  Object.entries<Connector>({
    postgresql: {
      name: 'PostgreSQL',
      oldRows: {
        extent: 'with_setting',
        setting: 'REPLICA IDENTITY FULL on the table and on each of its partitions',
        risk:
          'Without that, an update stops the view, and a delete has invented values, so it is lost or reaches another ' +
          "view. Winnow can't tell those from real ones.",
      },
      evidence: 'run',
    },
    mysql: { name: 'MySQL', oldRows: OF_BINLOG, statement: 'query', evidence: 'recorded' },
    mariadb: { name: 'MariaDB', oldRows: OF_BINLOG, statement: 'query', evidence: 'read' },
    sqlserver: {
      name: 'SQL Server',
      oldRows: {
        extent: 'without_large',
        risk:
          'Its old rows lack the columns of the types text, ntext and image, and each (max) column that an update ' +
          "didn't change. Test no such column, or use the form `upsert`.",
      },
      evidence: 'read',
    },
    oracle: {
      name: 'Oracle',
      oldRows: {
        extent: 'with_setting',
        setting: 'SUPPLEMENTAL LOG DATA (ALL) COLUMNS on the table',
        risk:
          "Without that, unchanged columns are empty or null in both rows. Winnow can't tell those from real values. " +
          'Test no CLOB or BLOB column.',
      },
      keepsPlaceholders: true,
      statement: 'redo_sql',
      evidence: 'read',
    },
    mongodb: {
      name: 'MongoDB',
      oldRows: { extent: 'optional', setting: 'capture.mode=change_streams_update_full_with_pre_image' },
      hasDocuments: true,
      evidence: 'read',
    },
  }),
);

/** Where Debezium's event names its connector. */
export const CONNECTOR_PATH: Steps = ['source', 'connector'];

/** Recent Debezium releases add this header to every record, so flattened rows have it too. */
export const CONNECTOR_HEADER = '__debezium.context.connectorName';

export const DEBEZIUM = {
  name: 'Debezium',
  signs: [
    [['op'], ['before']],
    [['op'], CONNECTOR_PATH],
  ],
  row: 'after',
  oldRow: 'before',
  updateMark: { path: ['op'], values: ['u'] },
  deleteMarks: [{ path: ['op'], values: ['d'] }],
  deleteHasRow: false,
  statements: [...new Set([...CONNECTORS.values()].flatMap(({ statement }) => statement ?? []))].map((name) => [
    'source',
    name,
  ]),
  metadata: ['source', 'transaction'],
  absentMeansNull: false,
  evidence: 'run',
} as const satisfies ChangeFeed;

/** Debezium names the Avro record or Protobuf message of a table's rows so, as in `shop.public.orders.Value`. */
export function isRowTypeName(name: string): boolean {
  return name.endsWith('.Value') && name !== 'google.protobuf.Value';
}

/** After `ExtractNewRecordState`, if that rewrites deletes or adds `op`. MongoDB's transform writes a boolean. */
export const FLATTENED: ChangeFeed = {
  name: 'Debezium, flattened',
  signs: [[['__deleted']], [['__op']]],
  updateMark: { path: ['__op'], values: ['u'] },
  deleteMarks: [
    { path: ['__deleted'], values: ['true', true] },
    { path: ['__op'], values: ['d'] },
  ],
  deleteHasRow: true,
  statements: [],
  metadata: [],
  absentMeansNull: false,
  evidence: 'recorded',
};

/** In the order in which they are tried: Canal's events have all of Maxwell's signs. */
export const CHANGE_FEEDS: readonly ChangeFeed[] = [
  DEBEZIUM,
  FLATTENED,
  {
    name: 'Canal',
    signs: [[['isDdl'], ['table'], ['type'], ['data']]],
    row: 'data',
    oldRow: 'old',
    oldRows: { extent: 'changed' },
    hasRowLists: true,
    lacksKeys: true,
    updateMark: { path: ['type'], values: ['UPDATE'] },
    deleteMarks: [{ path: ['type'], values: ['DELETE'] }],
    deleteHasRow: true,
    statements: [['sql']],
    metadata: ['mysqlType', 'sqlType'],
    absentMeansNull: false,
    evidence: 'read',
  },
  {
    name: 'Maxwell',
    signs: [[['database'], ['table'], ['type'], ['ts'], ['data']]],
    row: 'data',
    oldRow: 'old',
    oldRows: { extent: 'changed' },
    updateMark: { path: ['type'], values: ['update'] },
    deleteMarks: [{ path: ['type'], values: ['delete'] }],
    deleteHasRow: true,
    statements: [['query']],
    metadata: [],
    // Only `output_nulls=false` leaves them out, and a filter then needs `has()`.
    absentMeansNull: false,
    evidence: 'read',
  },
  {
    name: 'AWS DMS',
    signs: [[['data'], ['metadata', 'record-type'], ['metadata', 'operation']]],
    row: 'data',
    oldRow: 'before-image',
    oldRows: {
      extent: 'optional',
      setting: 'BeforeImageSettings, ColumnFilter=all',
      risk: 'It is only there if the task has BeforeImageSettings, and has the name in their FieldName.',
    },
    updateMark: { path: ['metadata', 'operation'], values: ['update'] },
    deleteMarks: [{ path: ['metadata', 'operation'], values: ['delete'] }],
    deleteHasRow: true,
    statements: [],
    metadata: ['metadata'],
    // Unless the endpoint has `IncludeNullAndEmpty`.
    absentMeansNull: true,
    evidence: 'read',
  },
];

/** GoldenGate's events have `before` and `after` like Debezium's. Beyond that, only its delete marker is known. */
export const GOLDENGATE_DELETE: Mark = { path: ['op_type'], values: ['D'] };

/** The deletes of GoldenGate, of DMS's files and of MongoDB's change streams, which are no known feeds. */
export const OTHER_DELETE_MARKS: readonly Mark[] = [
  GOLDENGATE_DELETE,
  { path: ['Op'], values: ['D'] },
  { path: ['operationType'], values: ['delete'] },
];

/** Returns the feed of which an object is an event. `has` tells whether the object has a path, even with null there. */
export function feedOf(has: (path: Steps) => boolean): ChangeFeed | undefined {
  return CHANGE_FEEDS.find(({ signs }) => signs.some((paths) => paths.every(has)));
}
