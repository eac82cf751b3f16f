/** Turns the health conditions of views and groups, such as `stuck`, into the findings of `winnow kafka check`. */
import { commandText } from '../../core/shell-word.js';
import { type Condition, conditionsOf } from '../../api/view-health.js';
import type { GroupStatus } from '../../api/group-status.js';
import type { ViewStatus } from '../../api/views.js';
import { type GroupOrView, groupSubject, mostlyLeftOutText, stuckTexts, waitTexts } from './group-status.js';
import type { KafkaFindings } from './kafka-report.js';
import { resumeHint, subjectOf } from './view-status.js';

/**
 * Adds a finding for each of a view's conditions. For a deleted view, all are only warnings. Pass the same `told` for
 * all views of a report, so that a record that blocks several views is reported once.
 */
export function addViewConditions(status: ViewStatus, findings: KafkaFindings, told: Set<string>): void {
  const { name: view, state } = status;
  const subject = subjectOf(status);
  for (const condition of conditionsOf(status)) {
    const { code, group } = condition;
    const severity = state === 'deleted' ? 'warning' : condition.severity;
    const about = { code, severity, view, ...(group !== undefined && { group }) };
    const texts = readerTexts(condition, status, subject, told) ?? [viewText(condition, status)];
    for (const detail of texts) findings.add({ ...about, detail });
    if (texts.length === 0) findings.addToJsonOnly({ ...about, detail: condition.detail });
  }
}

/** Adds a group's conditions as findings, except on lag and on the filter's revision, which the caller checks. */
export function addGroupConditions(status: GroupStatus, findings: KafkaFindings): void {
  const { revision: _revision, ...facts } = status;
  const { group } = status;
  for (const condition of conditionsOf(facts)) {
    const { code, severity, detail: cause } = condition;
    const texts = readerTexts(condition, status, groupSubject(status), new Set()) ?? [`Group ${group}: ${cause}`];
    for (const detail of texts) findings.add({ code, severity, group, detail });
  }
}

/** Returns a condition's messages: undefined if its `detail` is enough, or none if it was already reported. */
function readerTexts(
  { code, detail }: Condition,
  status: ViewStatus | GroupStatus,
  subject: GroupOrView,
  told: Set<string>,
): string[] | undefined {
  if (code === 'stuck') return stuckTexts(status, subject, told);
  if (code === 'waits') return waitTexts(status, subject);
  if (code === 'mostly_left_out') return [mostlyLeftOutText(status, subject)];
  if (code === 'schema_drift')
    return [`${subject.title}: ${detail} For the steps: ${commandText(`winnow ${subject.kind} show`, subject.names)}`];
  return undefined;
}

function viewText({ code, group, detail }: Condition, status: ViewStatus): string {
  const { name, access, warnings = [] } = status;
  if (code === 'paused') return `View ${name} is paused. ${resumeHint(status)}`;
  if (code === 'deleted') return `View ${name} is deleted, so any consumer that still reads it waits.`;
  // This condition concerns the whole cluster. Without the view's name, the message is printed only once.
  if (code === 'acls_not_enforced') return detail;
  if (group !== undefined) return `Group ${group} on the view ${name}: ${detail}`;
  const isWarning = [...warnings, ...(access?.warnings ?? [])].some(({ reason }) => reason === code);
  return `View ${name}: ${isWarning ? `${code}. ` : ''}${detail}`;
}
