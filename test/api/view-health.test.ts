/** Every condition of a view, as the list, the check, the console and the metrics present it. */
import { expect, it } from 'vitest';
import { addViewConditions } from '../../src/cli/admin/kafka-conditions.js';
import { KafkaFindings } from '../../src/cli/admin/kafka-report.js';
import { isServed, viewRow } from '../../src/cli/admin/view-status.js';
import { statesOf } from '../../src/console/groups/standing.js';
import { CONDITIONS, PROBLEM_CODES } from '../../src/api/view-health.js';
import { GroupFigures } from '../../src/server/metrics/group-figures.js';
import type { ViewStatus } from '../../src/api/views.js';

const SOUND = {
  stream: 's',
  name: 'v',
  topic: 't',
  state: 'active',
  revision: { enabled: true, beside: {}, filter_text: 'a', filter_id: 1, revision: 1 },
  stuck: false,
  problems: [],
  partitions: [],
  groups: [],
};
const FAULT = { partition_id: 0, offset: 4, reason: 'malformed', detail: 'why' };
const DOWN = { code: 'unavailable', detail: 'The broker is down.' };

const reader = (more: object) => ({ groups: [{ group: 'g', partitions: [], ...more }] });
const warned = (reason: string) => ({ warnings: [{ pointer: '', reason, hint: 'Mend it.' }] });
const problem = (code: string) => ({ problems: [{ code, detail: 'Mend it.' }] });
const stuckAt = (last_fault: object) => ({ stuck: true, partitions: [{ partition_id: 0, stuck: true, last_fault }] });

function presented(more: object) {
  const status = { ...SOUND, ...more } as unknown as ViewStatus;
  const findings = new KafkaFindings();
  addViewConditions(status, findings, new Set());
  const figures = new GroupFigures();
  figures.addView(status, status);
  const { views, view_conditions } = figures.series();
  const counted = (series: typeof views) => series!.flatMap(([labels, count]) => (count ? Object.values(labels) : []));
  return {
    list: viewRow(status)[4]!.replace(', private', ''),
    check: findings.members().findings.map(({ code, severity }) => `${severity} ${code}`),
    console: statesOf(status).map(({ label, tone }) => `${tone} ${label}`),
    gauges: [...counted(views), ...counted(view_conditions)],
  };
}

/** The code, what the status has, the list's words, the check's severity, the console's badge and the gauge's state. */
const CASES: readonly (readonly [string, object, string, string, string, string])[] = [
  ['paused', { state: 'paused' }, 'paused', 'problem', 'warn paused', 'paused'],
  [
    'paused',
    { revision: { ...SOUND.revision, enabled: false }, waiting: [FAULT] },
    'paused',
    'problem',
    'warn paused',
    'paused',
  ],
  ['deleted', { state: 'deleted' }, 'deleted', 'warning', 'plain deleted', 'ok'],
  ['stuck', stuckAt(FAULT), 'stuck', 'problem', 'bad stuck', 'stuck'],
  ['waits', { waiting: [FAULT] }, 'waits', 'problem', 'warn waits', 'ok'],
  ['throttled', { throttled: true }, 'throttled', 'note', 'plain throttled', 'ok'],
  [
    'mostly_left_out',
    { mostly_left_out: true },
    'leaves out nearly all records',
    'problem',
    'bad leaves out nearly all',
    'broken',
  ],
  ['fell_to_zero', reader({ fell_to_zero: {} }), 'a group fell to 0', 'warning', 'warn a group fell to 0', 'ok'],
  [
    'unknown',
    { ...problem('unknown'), groups_problem: DOWN },
    'unknown',
    'problem',
    'warn broker unavailable',
    'unmeasured',
  ],
  [
    'cannot_fetch',
    { private: true, fetching: { detail: 'No.' } },
    "can't fetch",
    'problem',
    "bad can't fetch",
    'broken',
  ],
  ['no_acl', { access: warned('no_acl') }, 'no ACL', 'problem', 'bad no ACL', 'broken'],
  ['open_base', { access: warned('open_base') }, 'open base', 'problem', 'bad open base', 'broken'],
  [
    'acls_not_enforced',
    { access: warned('acls_not_enforced') },
    'ACLs in doubt',
    'warning',
    'warn ACLs in doubt',
    'ok',
  ],
  [
    'acls_not_checked',
    { access: warned('acls_not_checked') },
    'ACLs not checked',
    'warning',
    'warn ACLs not checked',
    'ok',
  ],
  ['schema_drift', { schema_drift: { detail: 'No.' } }, 'schema drift', 'warning', 'warn schema drift', 'drifted'],
  ['tenant_left', warned('tenant_left'), 'lost its tenant', 'warning', 'warn lost its tenant', 'ok'],
  ['not_measured', { groups_problem: DOWN }, 'not measured', 'warning', 'warn not measured', 'unmeasured'],
  ['not_measured', reader({ problem: DOWN }), 'not measured', 'warning', 'warn not measured', 'unmeasured'],
  ...PROBLEM_CODES.filter((code) => code !== 'unknown').map(
    (code) => [code, problem(code), code, 'problem', `bad ${code.replaceAll('_', ' ')}`, 'broken'] as const,
  ),
];

it.each(CASES)('all four show %s (%#)', (code, status, list, severity, badge, state) => {
  expect(presented(status)).toEqual({ list, check: [`${severity} ${code}`], console: [badge], gauges: [state, code] });
});

it('a view that a drift has stopped is broken, and keeps its warning of the drift', () => {
  const stopped = { schema_drift: { detail: 'No.', stops_delivery: true } };
  expect(presented(stopped)).toMatchObject({
    list: 'schema drift, stopped',
    check: ['warning schema_drift', 'problem hidden_field_moved'],
    gauges: ['broken', 'schema_drift', 'hidden_field_moved'],
  });
  expect(isServed({ ...SOUND, ...stopped } as never)).toBe(false);
});

it('has a case for each condition', () => {
  expect(new Set([...CASES.map(([code]) => code), 'hidden_field_moved'])).toEqual(new Set(Object.keys(CONDITIONS)));
});

it.each([
  ['nothing', {}],
  ['a group without a commit', reader({ problem: { code: 'no_commit' } })],
  ['notes', { access: warned('wide_acl'), ...warned('not_private') }],
  ["a fallback to the consumers' connections", { fetching: { mode: 'fallback', detail: 'No.' } }],
])('all four call a view with %s ok', (_what, status) => {
  expect(presented(status)).toEqual({ list: 'ok', check: [], console: ['good ok'], gauges: ['ok'] });
});

it('takes a problem of a later release for a problem, and guesses nothing from its spelling', () => {
  const later = problem('base_drifted');
  expect(presented(later)).toMatchObject({ list: 'base_drifted', check: ['problem base_drifted'], gauges: ['broken'] });
  expect(isServed({ ...SOUND, ...later } as never)).toBe(true);
  expect(isServed({ ...SOUND, ...problem('base_missing') } as never)).toBe(false);
});

it('counts a view once, in its worst state', () => {
  const status = {
    ...stuckAt(FAULT),
    state: 'paused',
    ...reader({ fell_to_zero: {} }),
  };
  expect(presented(status).gauges).toEqual(['paused', 'paused', 'stuck', 'fell_to_zero']);
  expect(presented({ ...status, ...problem('topic_unlocked') }).gauges[0]).toBe('broken');
});

it('the check names a record that stops several views once, but gives each view its code', () => {
  const [findings, told] = [new KafkaFindings(), new Set<string>()];
  for (const name of ['a', 'b'])
    addViewConditions({ ...SOUND, name, ...stuckAt({ ...FAULT, other_views: 1 }) } as never, findings, told);
  expect(findings.members()).toMatchObject({
    problems: [expect.stringContaining('with 1 other view')],
    findings: ['a', 'b'].map((view) => ({ code: 'stuck', view })),
  });
});
