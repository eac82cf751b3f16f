/** Says what became of one record for each consumer group of a view. */
import type { VNode } from 'preact';
import { useId, useState } from 'preact/hooks';
import type { WhyGroup, WhyReply } from '../../client/client.js';
import { whyAnswersOf } from '../../api/why-answers.js';
import { Offers } from '../parts/controls.js';
import { Dialog } from '../parts/dialog.js';
import { recordText } from '../parts/place.js';
import { useSession } from '../parts/session.js';
import { Loaded, Notes } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import type { Position } from './topic-reader.js';
import { Visible } from './value-text.js';

const TONES: Partial<Record<WhyGroup['answer'], string>> = {
  selected: 'good',
  uncertain: 'warn',
  left_out: 'warn',
  stuck: 'bad',
};

interface WhyProps extends Position {
  /** A view, or the source topic of views. Both have the same offsets. */
  readonly topic: string;
  readonly onClose: () => void;
}

export function WhyDialog({ topic, partition, offset, onClose }: WhyProps): VNode {
  const { winnow } = useSession();
  const offersId = useId();
  const views = useLoad(async () => {
    const all = await Array.fromAsync(winnow.views());
    return all
      .filter((view) => view.state !== 'deleted' && [view.topic, view.name].includes(topic))
      .map(({ name }) => name);
  }, [topic]);
  const [typed, setTyped] = useState<string>();
  const name = typed ?? (views.value?.length === 1 ? views.value[0]! : '');
  const isChosen = views.value?.includes(name) === true;
  const why = useLoad(
    async () => (isChosen ? winnow.view(name).why({ partition_id: partition, offset }) : undefined),
    [name, isChosen],
  );
  return (
    <Dialog title={`What became of record ${recordText({ partition, offset })}?`} isWide onClose={onClose}>
      <label class="row">
        View
        <input
          class="grow"
          list={offersId}
          value={name}
          onInput={({ currentTarget }) => setTyped(currentTarget.value)}
        />
      </label>
      <Offers id={offersId} values={views.value} />
      {isChosen ? (
        <Loaded load={why}>{(reply) => <Answers {...reply} />}</Loaded>
      ) : (
        <Loaded load={views}>
          {({ length }) => (
            <p class="muted">{length > 0 ? `Choose a view of ${topic}.` : `${topic} has no view that you may see.`}</p>
          )}
        </Loaded>
      )}
    </Dialog>
  );
}

function Answers(reply: WhyReply): VNode {
  const { alike, now } = whyAnswersOf(reply.groups, reply.now);
  return (
    <>
      <Notes texts={[reply.record !== 'stored' && reply.detail]} />
      <ul class="bare stack" aria-label="Consumer groups">
        {alike.map(({ groups, reasons }) => (
          <li class="reader">
            {groups.map(({ group, answer }) => (
              <div class="row">
                <b>
                  <Visible text={group} />
                </b>
                <span class={`badge ${TONES[answer] ?? ''}`}>{answer.replaceAll('_', ' ')}</span>
              </div>
            ))}
            {reasons.map((reason) => (
              <p>
                <Visible text={reason} />
              </p>
            ))}
          </li>
        ))}
      </ul>
      {now && (
        <p>
          <b>Present filter:</b> <Visible text={now} />
        </p>
      )}
      <Notes texts={reply.notes} />
    </>
  );
}
