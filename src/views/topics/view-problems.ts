/** Describes what is wrong with a view's topics, each problem with its remedy (docs/contract/views.md). */
import type { StoredView } from '../../server/catalog/views/view.js';
import { type Remedy, viewDeletion } from '../../core/remedy.js';
import type { TopicOutline } from '../../connectors/kafka/client/requests.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import type { ViewProblem } from '../../api/views.js';
import { declined, growAdvice, lockAdvice } from './empty-topic.js';
import { isTopicDeleted, type TopicAdmin, type TopicAnswer } from './topic-admin.js';

/** A view with the current metadata of its own empty placeholder topic (`own`) and of its source topic (`base`). */
export interface ObservedView {
  readonly view: StoredView;
  readonly own: TopicOutline;
  readonly base: TopicOutline;
}

/** `refusal` is the broker's answer if it wouldn't grow the empty topic. */
export function* mismatchesOf(
  admin: TopicAdmin,
  { view, own, base }: ObservedView,
  refusal?: TopicAnswer,
): Generator<ViewProblem> {
  const { name, topic } = view;
  const [has, needs] = [own.leaders.length, base.leaders.length];
  const fate = ({ error }: TopicOutline): string => (error ? 'deleted' : 'deleted and created again');
  if (isTopicDeleted(base, view.base_id)) {
    const what = `The base ${topic} was ${fate(base)}, so the view ${name} delivers nothing.`;
    const remedy = recreateRemedy(view, '--delete-topic');
    const detail = `${what} Its groups' offsets fit no other topic, and must go too. ${remedy.cli}`;
    yield { code: base.error ? 'base_missing' : 'base_replaced', detail, remedy };
  } else if (base.error) {
    // For a private view, that is the problem `base_forbidden`.
    const isKnown = view.private && base.error === KAFKA_ERRORS.topicForbidden;
    if (!isKnown) yield { code: 'unknown', detail: declined('describe', topic, base) };
  } else if (refusal !== undefined) {
    const what = `The view ${name} delivers only ${has} of the ${needs} partitions of ${topic}.`;
    const advice = growAdvice(admin, { name, partitions: needs });
    yield { code: 'topic_too_small', detail: `${what} ${declined('grow', name, refusal)} ${advice}` };
  } else if (has > needs && own.id === view.topic_id) {
    const what = `The topic ${name} has ${has} partitions, but its base has ${needs}. Give the base as many.`;
    yield { code: 'topic_too_large', detail: `${what} ${growAdvice(admin, { name: topic, partitions: has })}` };
  }
  if (isTopicDeleted(own, view.topic_id)) {
    const what = `The empty topic of the view ${name} was ${fate(own)}, and its groups' offsets are lost.`;
    const remedy = recreateRemedy(view);
    yield { code: own.error ? 'topic_missing' : 'topic_replaced', detail: `${what} ${remedy.cli}`, remedy };
  } else if (own.error) yield { code: 'unknown', detail: declined('describe', name, own) };
}

export function lockProblem(admin: TopicAdmin, name: string): ViewProblem {
  const what = `Someone has changed the settings of the topic ${name}, so it accepts writes that no reader of the view gets.`;
  return { code: 'topic_unlocked', detail: `${what} ${lockAdvice(admin, name)}` };
}

/** For a topic that isn't known to be empty. */
export function recordsProblem(
  admin: TopicAdmin,
  { name, state }: StoredView,
  isWritten: boolean | undefined,
): ViewProblem {
  if (!isWritten)
    return { code: 'unknown', detail: `A leader of the topic ${name} doesn't answer. Check the brokers.` };
  if (state === 'deleted') {
    const { command, button } = viewDeletion(name, '--give-back');
    const remedy = { cli: `run: ${command}`, console: `press ${button}.` };
    const detail = `Someone has written records to the topic ${name}. To let its consumers read them, ${remedy.cli}`;
    return { code: 'topic_has_records', detail, remedy };
  }
  const detail =
    `Someone has written to the topic ${name}, and the view doesn't deliver those records. Copy any that you need. ` +
    "Only a new topic ends this problem, and deleting this one deletes the groups' offsets. So first stop the groups " +
    'and copy their offsets to the base, as docs/operating/leaving.md shows. Copy them back once you have created the ' +
    `view again. In between, delete the topic. ${admin.advice('topics', name, '--delete')}`;
  return { code: 'topic_has_records', detail };
}

function recreateRemedy({ name, private: isPrivate }: StoredView, ...flags: '--delete-topic'[]): Remedy {
  const { command, button } = viewDeletion(name, ...flags);
  return {
    cli: `Run \`${command}\`, and create the view again${isPrivate ? ' with --private' : ''}.`,
    console: `Press ${button}, and create the view again${isPrivate ? ' with "Private" ticked' : ''}.`,
  };
}
