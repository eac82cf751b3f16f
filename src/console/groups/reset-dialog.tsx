/** Resets a group's offsets. If Kafka stores them, it only shows the command, since the service doesn't write there. */
import type { VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { ResetTo } from '../../client/client.js';
import { shellWord } from '../../core/shell-word.js';
import { Select } from '../parts/controls.js';
import { KafkaCommands } from '../parts/copy.js';
import { Dialog } from '../parts/dialog.js';
import { useSession } from '../parts/session.js';
import { errorOf } from '../parts/use-load.js';
import type { ConfirmationProps } from './confirmations.js';
import { isView } from './standing.js';
import { groupAt } from './watched.js';

const MOVE_EFFECT = 'Going back, it receives records a second time. Going forward, it never receives those in between.';

const STARTS = {
  earliest: ['The first record', 'It starts over, so it receives again the matches that it has already had.'],
  latest: ['The end', "It never receives the records that it hasn't read yet."],
  time: ['A time', `It goes on at the first record at or after that time, in your time zone. ${MOVE_EFFECT}`],
  offset: ['An offset', `It reads that offset next. ${MOVE_EFFECT}`],
} as const;

const START_CHOICES = Object.entries(STARTS).map(([kind, [text]]) => [kind, text] as const);

type Kind = keyof typeof STARTS;

interface ResetProps extends ConfirmationProps {
  readonly group: string;
  readonly ids: readonly number[];
  /** The time that the dialog has filled in, in RFC 3339. */
  readonly since?: string | undefined;
}

export function ResetDialog({ status, onEnd, group, ids, since }: ResetProps): VNode {
  const { winnow, me } = useSession();
  const [partition, setPartition] = useState('');
  const [kind, setKind] = useState<Kind>(since ? 'time' : 'earliest');
  const [text, setText] = useState(since ? localMinuteOf(new Date(since)) : '');
  const changedAt = useRef(status.changed_at);
  const to = resetToOf(kind, text);
  const own = isView(status) || status.offsets_in_kafka ? undefined : groupAt(winnow, status);
  const run = async (): Promise<void> => {
    const moved: number[] = [];
    let unmoved = '';
    try {
      for (const id of partition === '' ? ids : [Number(partition)]) {
        const { changed_at, reset } = await own!.reset(id, to!, { ifChangedAt: changedAt.current });
        changedAt.current = changed_at;
        if (reset.kafka_unmoved) unmoved = ' Consumers of the Kafka listener have not moved.';
        moved.push(id);
      }
    } catch (thrown) {
      if (moved.length === 0) throw thrown;
      const message = `Only these partitions were reset: ${moved.join(', ')}. ${errorOf(thrown).message}`;
      throw new Error(message, { cause: thrown });
    }
    onEnd(`Reset ${moved.length === 1 ? 'partition' : 'partitions'} ${moved.join(', ')}.${unmoved}`);
  };
  const action = own && { label: 'Reset', run, isRisky: true, isDisabled: to === undefined };
  // For a view, the command must go to the proxy. The broker has only the view's empty topic, and would reset to 0.
  const address = isView(status) ? status.address : (me.info.kafka?.address ?? 'BROKER');
  const topic = (isView(status) ? status.name : status.topic) + (partition && `:${partition}`);
  const partitions = ids.map((id) => [String(id), `Partition ${id}`] as const);
  return (
    <Dialog title={`Reset ${group}`} onClose={() => onEnd()} action={action}>
      <div class="row">
        <Select
          label="Partition"
          value={partition}
          choices={[['', 'All partitions'], ...partitions]}
          onChoose={setPartition}
        />
        to
        <Select label="Go on at" value={kind} choices={START_CHOICES} onChoose={setKind} />
        {(kind === 'time' || kind === 'offset') && (
          <input
            aria-label={kind === 'time' ? 'Time' : 'Offset'}
            type={kind === 'time' ? 'datetime-local' : 'number'}
            value={text}
            onInput={(event) => setText(event.currentTarget.value)}
          />
        )}
      </div>
      <p>{STARTS[kind][1]}</p>
      <p class="muted">
        {own
          ? "Running consumers that don't rejoin by themselves get an error."
          : "Kafka has this group's offsets. To move them, stop its consumers and run this:"}
      </p>
      {!own && to !== undefined && <KafkaCommands commands={[kafkaCommand(address, group, topic, to)]} />}
    </Dialog>
  );
}

/** As a `datetime-local` input writes it, such as `2026-01-31T09:00`. */
function localMinuteOf(time: Date): string {
  return new Date(time.getTime() - time.getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}

function resetToOf(kind: Kind, text: string): ResetTo | undefined {
  // Fifteen digits are always a safe integer.
  if (kind === 'offset') return /^\d{1,15}$/.test(text) ? Number(text) : undefined;
  if (kind === 'time') return text.includes('T') && !Number.isNaN(Date.parse(text)) ? new Date(text) : undefined;
  return kind;
}

function kafkaCommand(address: string, group: string, topic: string, to: ResetTo): string {
  const exact = to instanceof Date ? `datetime ${to.toISOString()}` : `offset ${to}`;
  const which = `--bootstrap-server ${shellWord(address)} --group ${shellWord(group)} --topic ${shellWord(topic)}`;
  return `kafka-consumer-groups ${which} --reset-offsets --to-${typeof to === 'string' ? to : exact} --execute`;
}
