/**
 * Derives a view's health from its status, as a list of conditions such as `stuck`. The commands, the console and the
 * metrics only display them, and the docs' table is generated from `CONDITIONS`. So a new condition takes one row here.
 *
 * Invariants:
 * - A view is "ok" only if it has no condition.
 * - A member that the status lacks gives no condition. So this works on a group's status too, and on any release's.
 */
import { REASON_CODES } from './warning-codes.js';

/** A `problem` makes `winnow kafka check` exit with 1. */
export type Severity = 'problem' | 'warning' | 'note';

/** The states of the gauge `views`, by precedence. A view is counted under the first state that a condition has. */
export const HEALTH_STATES = ['broken', 'paused', 'stuck', 'drifted', 'unmeasured', 'ok'] as const;
export type HealthState = (typeof HEALTH_STATES)[number];

interface Problem {
  readonly code: string;
  readonly detail?: string;
}

interface Hinted {
  readonly reason: string;
  readonly hint: string;
}

export interface ReaderFacts {
  readonly group: string;
  readonly problem?: Problem;
  readonly fell_to_zero?: { readonly detail: string; readonly command: string };
}

/** The members of a status that tell its health. */
export interface HealthFacts {
  readonly state?: string;
  readonly private?: true;
  readonly revision?: { readonly enabled: boolean } | undefined;
  readonly stuck?: boolean;
  readonly partitions?: readonly { readonly stuck?: boolean }[];
  readonly waiting?: readonly object[];
  readonly throttled?: true;
  readonly mostly_left_out?: true;
  readonly schema_drift?: { readonly detail: string; readonly stops_delivery?: true };
  readonly problems?: readonly Problem[];
  readonly warnings?: readonly Hinted[];
  readonly access?: { readonly warnings: readonly Hinted[] } | undefined;
  readonly fetching?: { readonly detail?: string | undefined };
  readonly groups?: readonly ReaderFacts[];
  readonly groups_problem?: Partial<Problem>;
}

interface Occurrence {
  /** What is wrong and what to do, if the status says so. */
  readonly detail?: string | undefined;
  /** The Kafka group that it is about. */
  readonly group?: string;
}

export interface ConditionRow {
  readonly severity: Severity;
  /** The default is `broken` for a problem, and otherwise `ok`. */
  readonly state?: HealthState;
  /** What a list shows. The default is the code. */
  readonly label?: string;
  /** True if consumers get nothing. */
  readonly stops?: true;
  readonly meaning: string;
  /** Detects the condition. Without `find`, the condition is looked up by its code in the status's `problems`. */
  find?(status: HealthFacts): boolean | readonly Occurrence[];
}

const stopping = (meaning: string) => ({ severity: 'problem', stops: true, meaning }) as const;
const problem = (meaning: string) => ({ severity: 'problem', meaning }) as const;
/** Only a warning, so that `kafka check` passes: the view may still be right, e.g. if its topic has other tables. */

/** Declares a condition that holds when the status has a warning with this code. */
function warned(code: keyof typeof REASON_CODES, severity: Severity, label: string) {
  const find = ({ warnings = [], access }: HealthFacts): Occurrence[] =>
    [...warnings, ...(access?.warnings ?? [])].flatMap(({ reason, hint }) => (reason === code ? { detail: hint } : []));
  return { severity, label, meaning: REASON_CODES[code].meaning, find };
}

/** In the order in which lists show them. */
export const CONDITIONS = {
  paused: { ...stopping('The view or its revision is paused.'), state: 'paused', find: isPaused },
  deleted: {
    severity: 'note',
    stops: true,
    meaning: 'Only its topic is left.',
    find: ({ state }) => state === 'deleted',
  },
  stuck: {
    ...problem('A partition stands at a fault.'),
    state: 'stuck',
    find: ({ stuck, partitions = [] }) => stuck === true || partitions.some((one) => one.stuck),
  },
  waits: {
    ...problem('A partition waits, as for a schema.'),
    // Most waits are short, and one that lasts makes the view stuck.
    state: 'ok',
    find: (status) => Boolean(status.waiting?.length) && !isPaused(status),
  },
  throttled: {
    severity: 'note',
    meaning: 'The byte rate holds consumers back.',
    find: ({ throttled }) => throttled === true,
  },
  mostly_left_out: {
    ...problem('Nearly all recent records were left out.'),
    label: 'leaves out nearly all records',
    find: ({ mostly_left_out }) => mostly_left_out === true,
  },
  schema_drift: {
    severity: 'warning',
    state: 'drifted',
    meaning: 'The newest records have changed in a tested or hidden field.',
    label: 'schema drift',
    find: ({ schema_drift: drift }) => (drift ? [{ detail: drift.detail }] : []),
  },
  hidden_field_moved: {
    ...stopping('A private view might deliver a hidden field under a new name. Hide that name, or accept the drift.'),
    label: 'stopped',
    find: ({ schema_drift: drift }) => drift?.stops_delivery === true,
  },
  fell_to_zero: {
    severity: 'warning',
    label: 'a group fell to 0',
    meaning: "A group's commit fell to 0.",
    find: ({ groups = [] }) =>
      groups.flatMap(({ group, fell_to_zero: fall }) =>
        fall ? { group, detail: `${fall.detail} The command: ${fall.command}` } : [],
      ),
  },
  base_missing: stopping('The source topic was deleted.'),
  base_replaced: stopping('The source topic was created again.'),
  topic_missing: stopping("The empty topic was deleted, with the groups' offsets."),
  topic_replaced: problem("The empty topic was created again, without the groups' offsets."),
  topic_has_records: problem("Someone wrote to the empty topic. Such records aren't delivered."),
  topic_unlocked: problem("Someone removed the empty topic's lock against writes."),
  topic_too_small: problem(
    "Winnow may not add partitions to the empty topic, so nobody gets the source topic's new partitions.",
  ),
  topic_too_large: problem('Someone added partitions to the empty topic.'),
  base_forbidden: stopping(
    "Winnow may not read a private view's source topic, or this replica's `kafka.private_bases` lacks it.",
  ),
  no_authorizer: problem(
    'The broker has no authorizer, so **every user can read a private view and its source topic.**',
  ),
  broker_too_old: stopping('A private view needs Kafka 3.1.'),
  hash_secret: stopping('Restore `views.hash_secret`, or accept new hashes with `winnow view change NAME`.'),
  nothing_to_follow: stopping('A view of faults has lost the other view.'),
  unknown: { ...problem('Brokers are unreachable, hide a topic, or disagree for 5 s.'), state: 'unmeasured' },
  cannot_fetch: {
    ...stopping("Winnow's own fetch of a private view's source topic fails for another reason."),
    label: "can't fetch",
    find: (status) => {
      const detail = status.private && !hasProblem(status, 'base_forbidden') && status.fetching?.detail;
      return detail ? [{ detail }] : [];
    },
  },
  no_acl: warned('no_acl', 'problem', 'no ACL'),
  open_base: warned('open_base', 'problem', 'open base'),
  acls_not_enforced: {
    ...warned('acls_not_enforced', 'warning', 'ACLs in doubt'),
    meaning: 'ACLs may not be enforced.',
  },
  acls_not_checked: { ...warned('acls_not_checked', 'warning', 'ACLs not checked'), meaning: "ACLs can't be listed." },
  tenant_left: warned('tenant_left', 'warning', 'lost its tenant'),
  not_measured: {
    severity: 'warning',
    state: 'unmeasured',
    label: 'not measured',
    meaning: "A group's lag is unknown, or groups may be missing.",
    find: (status) => {
      if (hasProblem(status, 'unknown')) return [];
      const { groups = [], groups_problem: ofAll } = status;
      // A missing commit is no failure to measure.
      const failed = groups.filter((one) => one.problem !== undefined && one.problem.code !== 'no_commit');
      const ofEach = failed.map((one) => ({ group: one.group, detail: one.problem?.detail }));
      return ofAll === undefined ? ofEach : [{ detail: ofAll.detail }, ...ofEach];
    },
  },
} as const satisfies Record<string, ConditionRow>;

type Conditions = typeof CONDITIONS;
export type ConditionCode = keyof Conditions;
export type ProblemCode = {
  [Code in ConditionCode]: Conditions[Code] extends { find: unknown } ? never : Code;
}[ConditionCode];

const ROWS = Object.entries(CONDITIONS) as [ConditionCode, ConditionRow][];

/** The codes of a status's `problems`. */
export const PROBLEM_CODES = ROWS.flatMap(([code, { find }]) => (find ? [] : (code as ProblemCode)));

export interface Condition extends Occurrence {
  /** A later release may send a problem with another code. */
  readonly code: ConditionCode;
  readonly severity: Severity;
  readonly state: HealthState;
  readonly label: string;
  readonly stops: boolean;
  readonly detail: string;
}

/** A code comes several times if it has several details, as for two groups. */
export function conditionsOf(status: HealthFacts): Condition[] {
  const { problems = [] } = status;
  const conditions: Condition[] = [];
  for (const [code, row] of ROWS) {
    const found = row.find?.(status) ?? problems.filter((one) => one.code === code);
    for (const one of found === true ? [{}] : found || []) conditions.push(conditionOf(code, row, one));
  }
  for (const one of problems) {
    if (!PROBLEM_CODES.includes(one.code as ProblemCode))
      conditions.push(conditionOf(one.code as ProblemCode, problem(one.code), one));
  }
  return conditions;
}

export function healthStateOf(conditions: readonly Pick<Condition, 'state'>[]): HealthState {
  return HEALTH_STATES.find((state) => conditions.some((one) => one.state === state)) ?? 'ok';
}

function conditionOf(code: ConditionCode, row: ConditionRow, { detail, group }: Occurrence): Condition {
  const { severity, label = code, stops = false, meaning } = row;
  const state = row.state ?? (severity === 'problem' ? 'broken' : 'ok');
  return { code, severity, state, label, stops, detail: detail ?? meaning, ...(group !== undefined && { group }) };
}

export function isPaused({ state, revision }: Pick<HealthFacts, 'state' | 'revision'>): boolean {
  return state === 'paused' || revision?.enabled === false;
}

function hasProblem({ problems = [] }: HealthFacts, code: string): boolean {
  return problems.some((one) => one.code === code);
}
