/** The "Private" checkbox and the privacy warnings of the view dialogs (docs/contract/views.md, "Private views"). */
import type { VNode } from 'preact';
import { useId } from 'preact/hooks';
import type { FilterDefinition } from '../../client/client.js';
import { Dialog } from '../parts/dialog.js';
import type { TopicLocation } from '../parts/place.js';
import { type Session, useSession } from '../parts/session.js';
import { Notes } from '../parts/states.js';
import { TextChange } from './revisions.js';

/**
 * Says what to configure for private views, or returns undefined if they are set up. The service doesn't reveal which
 * topics `kafka.private_bases` lists; if this topic is missing, the dialog's checks say so. The user has just searched
 * the topic, and so has the grants to publish its records.
 */
export function whyNotPrivate({ me }: Session, { topic }: TopicLocation): string | undefined {
  const { sasl, has_logins_file, has_private_bases } = me.info.kafka ?? {};
  if (has_private_bases) return undefined;
  const login = sasl || has_logins_file ? '' : ', and SASL credentials in kafka.broker';
  return `For a private view, start Winnow with ${topic} in kafka.private_bases${login}.`;
}

interface ChoiceProps {
  readonly place: TopicLocation;
  readonly isPrivate: boolean;
  readonly onChoose: (isPrivate: boolean) => void;
}

export function PrivacyChoice({ place, isPrivate, onChoose }: ChoiceProps): VNode {
  const isOffered = whyNotPrivate(useSession(), place) === undefined;
  const aboutId = useId();
  return (
    <p>
      <label>
        <input
          type="checkbox"
          checked={isPrivate}
          disabled={!isOffered}
          aria-describedby={aboutId}
          onChange={() => onChoose(!isPrivate)}
        />{' '}
        Private
      </label>{' '}
      <span id={aboutId} class="muted aside">
        {isPrivate
          ? `Consumers need an ACL on the view, and none on ${place.topic}.`
          : `${isOffered ? 'Without it, consumers' : 'Not set up here. Consumers'} need Read on ${place.topic}, and can read all of it.`}
      </span>
    </p>
  );
}

interface MakeAgainProps {
  readonly name: string;
  readonly place: TopicLocation;
  readonly filter: FilterDefinition;
  readonly wasPrivate: boolean;
  readonly isPrivate: boolean;
  readonly run: () => Promise<void>;
  readonly onKeepPrivate: () => void;
  readonly onClose: () => void;
}

/** Asks before a view takes the name of a deleted one, whose groups and ACLs it inherits. */
export function MakeAgainDialog(props: MakeAgainProps): VNode {
  const { name, place, filter, wasPrivate, isPrivate, run, onKeepPrivate, onClose } = props;
  const obstacle = whyNotPrivate(useSession(), place);
  const losesPrivacy = wasPrivate && !isPrivate;
  const label = losesPrivacy ? 'Make an ordinary view' : isPrivate ? 'Make the private view' : 'Make the view';
  return (
    <Dialog title={`Make ${name} again?`} action={{ label, run, isRisky: losesPrivacy }} onClose={onClose}>
      <p>
        A deleted view had this name. Its groups get this filter's matches from their offsets on, and none before them.
      </p>
      <TextChange after={filter} />
      {losesPrivacy && (
        <div class="note warn">
          That view was private, and this one isn't. Consumers without Read on {place.topic} will be refused.
          {obstacle === undefined ? (
            <button type="button" onClick={onKeepPrivate}>
              Keep it private
            </button>
          ) : (
            ` You can't keep it private now. ${obstacle}`
          )}
        </div>
      )}
      <Notes
        texts={[
          isPrivate &&
            !wasPrivate &&
            `That view wasn't private, and this one is. Every user with Read on ${name} gets its records, even without an ACL on ${place.topic}.`,
        ]}
      />
    </Dialog>
  );
}
