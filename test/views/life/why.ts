/** Checks the answers of `winnow view why` against what the groups have got. */
import type { WhyGroup, WhyReply, WhyVerdict } from '../../../src/api/view-why.js';
import { type Definition, failedConditions, fateOf } from './definition.js';
import type { Life } from './life.js';
import type { Group } from './model.js';
import { type LogRecord, placeText } from './records.js';

export async function checkWhy(life: Life, record: LogRecord): Promise<void> {
  const { model } = life;
  const place = ['--partition', String(record.partition), '--offset', String(record.offset)];
  const reply = JSON.parse((await life.must('view', 'why', life.view, ...place, '--json')).out) as WhyReply;
  const object = (kind: string, detail: string): void =>
    life.object(kind, `${placeText(record)}, ${record.value}: ${detail}`);
  const expected = { committed: 'stored', open: 'held_back', aborted: 'aborted', marker: 'absent' }[record.state];
  if (reply.record !== expected) object(`why calls a record ${reply.record} that is ${record.state}`, reply.detail);
  if (record.state !== 'committed') return;
  if (!isRightVerdict(life, record, reply.now)) object('why has the wrong verdict', reply.now?.detail ?? reply.detail);
  else if (!isRightCondition(model.definition, record, reply.now!))
    object('why blames a true condition', reply.now!.detail);
  for (const group of model.forgotten.has(record) ? [] : model.allGroups) {
    const found = reply.groups.find((one) => one.group === life.nameOf(group));
    if (found !== undefined && contradicts(found, group, record))
      object(`why says "${found.answer}", against the consumer`, `${group.policy}: ${found.detail}`);
  }
}

function isRightVerdict({ model }: Life, record: LogRecord, now: WhyVerdict | undefined): boolean {
  const fate = fateOf(model.definition, record);
  if (now === undefined) return false;
  if (model.skipped.has(record) && now.verdict === 'left_out') return true;
  // A broken record that can't match stops nothing.
  const isUnread = record.isBroken && model.definition.validate === 'candidates' && fate !== 'selected';
  if (isUnread && ['rejected', 'left_out'].includes(now.verdict)) return true;
  const verdicts = {
    selected: 'selected',
    as_delete: 'selected',
    rejected: 'rejected',
    dropped: 'left_out',
    stops: 'stops',
  };
  const isMismatch = [record.before, record.after].some((row) => typeof row?.total === 'string');
  const mayBeLeftOut = isMismatch && (fate === 'rejected' || model.olderThanView.has(record));
  return now.verdict === verdicts[fate] || (mayBeLeftOut && now.verdict === 'left_out');
}

/** A table's view tests the old row of a delete. For an update, a condition may fail in either row. */
function isRightCondition(definition: Definition, record: LogRecord, { condition }: WhyVerdict): boolean {
  if (condition === undefined || record.isBroken) return true;
  const rows = definition.as_table === 'debezium' ? [record.before, record.after].filter(Boolean) : [record.after];
  const column = (text: string): string | undefined => /\.(\w+)/.exec(text)?.[1];
  return rows.some((row) => failedConditions(definition, row).some((one) => column(one) === column(condition)));
}

function contradicts({ answer }: WhyGroup, group: Group, record: LogRecord): boolean {
  const passes = group.passes.filter((pass) => pass.record === record);
  const wasDelivered = passes.some(({ isDelivered }) => isDelivered);
  switch (answer) {
    case 'uncertain':
      return false;
    // Without a pass it has jumped over the record, which the answer allows for.
    case 'selected':
      return passes.length > 0 && !wasDelivered && !group.had.has(record);
    case 'not_read':
    case 'stuck':
      return group.committed.has(record);
    case 'rejected':
    case 'left_out':
    case 'before_start':
      return wasDelivered;
    case 'aborted':
    case 'no_record':
      return true;
  }
}
