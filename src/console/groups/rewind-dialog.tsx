/** Takes a view's consumer groups back, as `winnow view rewind` does, so that they get the matches that they missed. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Rewind, ViewStatus } from '../../client/client.js';
import { Warnings } from '../deliver/findings.js';
import { Dialog } from '../parts/dialog.js';
import { counted, countText, zonedTimeText } from '../parts/format.js';
import { useSession } from '../parts/session.js';
import { Loaded, Notes } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import { Visible } from '../records/value-text.js';
import type { ConfirmationProps } from './confirmations.js';

interface RewindProps extends ConfirmationProps<ViewStatus> {
  /** The number of the first wrong change, or a record timestamp. By default, the first change in the history. */
  readonly to: number | Date | undefined;
}

export function RewindDialog({ status, onEnd, to }: RewindProps): VNode {
  const view = useSession().winnow.view(status.name);
  const names = status.groups.map(({ group }) => group);
  const [groups, setGroups] = useState(names);
  const [outcome, setOutcome] = useState<Rewind>();
  const since_micros = to instanceof Date ? to.getTime() * 1000 : undefined;
  const rewind = async (dry_run: boolean): Promise<Rewind> => {
    const to_change = to instanceof Date ? undefined : (to ?? (await view.history()).changes[0]!.number);
    return view.rewind({ groups, dry_run, ...(to_change ? { to_change } : { since_micros: since_micros! }) });
  };
  const plan = useLoad(async () => (groups.length > 0 ? rewind(true) : null), [groups]);
  const title = `Rewind to ${since_micros ? zonedTimeText(since_micros) : to ? `change ${to}` : 'the first change'}`;
  const toggle = (name: string): void =>
    setGroups(names.filter((one) => (one === name ? !groups.includes(one) : groups.includes(one))));
  const action = {
    label: 'Rewind',
    isDisabled: !plan.value && !plan.error,
    run: (): Promise<void> => rewind(false).then(setOutcome),
  };
  if (outcome)
    return (
      <Dialog title={title} onClose={() => onEnd()}>
        {outcome.groups.map(({ group, partitions }) => (
          <Visible
            text={`${group} ${partitions.some(({ offset, before }) => offset !== before) ? 'has gone back' : 'stays where it is'}.`}
          />
        ))}
        <p>Start the consumers again.</p>
        <Warnings warnings={outcome.warnings} />
      </Dialog>
    );
  return (
    <Dialog title={title} onClose={() => onEnd()} action={action}>
      <p>{names.length > 0 ? 'To get what was missed, stop the consumers of these groups.' : 'No group reads it.'}</p>
      <Notes texts={[status.groups_problem && `Groups may be missing. ${status.groups_problem.detail}`]} />
      {names.map((name) => (
        <label>
          <input type="checkbox" checked={groups.includes(name)} onChange={() => toggle(name)} />{' '}
          <Visible text={name} /> {countsText(plan.value?.groups.find(({ group }) => group === name)?.counts)}
        </label>
      ))}
      <Loaded load={plan}>
        {(reply) => reply && [<Warnings warnings={reply.warnings} />, <Notes texts={reply.obstacles} />]}
      </Loaded>
    </Dialog>
  );
}

function countsText(counts: Rewind['groups'][number]['counts']): string {
  if (counts === undefined) return '';
  const { missed, repeated, uncounted, is_estimate } = counts;
  const rest = uncounted > 0 ? `, and the matches among ${counted(uncounted, 'more offset')}` : '';
  return `would get ${is_estimate ? 'about ' : ''}${countText(missed)} missed and ${countText(repeated)} repeated records${rest}.`;
}
