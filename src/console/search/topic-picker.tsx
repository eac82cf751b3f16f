/** The heading of a search, which opens a dialog to choose other topics for the same filter. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { TopicEntry } from '../../client/client.js';
import { matchesParts } from '../../core/access/grant-pattern.js';
import type { Params } from '../parts/address.js';
import { FindBox } from '../parts/controls.js';
import { Dialog } from '../parts/dialog.js';
import { counted } from '../parts/format.js';
import { useSession } from '../parts/session.js';
import { Loaded } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import { ALL_TOPICS, type SearchScope, scopeText } from './scope.js';

interface PickerProps {
  readonly scope: SearchScope;
  readonly onPick: (changes: Params) => void;
}

/** The most topics listed: few enough to redraw between two keystrokes. */
const LISTED_MAX = 200;

/** These parameters are about one topic, and would hide or misread the records of another. */
const OF_ONE_TOPIC = 'topic topics partitions from to latest codec columns split record record_topic'.split(' ');

export function TopicPicker({ scope, onPick }: PickerProps): VNode {
  const [isOpen, setOpen] = useState(false);
  const pick = (changes: Params): void => {
    setOpen(false);
    onPick({ ...Object.fromEntries(OF_ONE_TOPIC.map((name) => [name, undefined])), ...changes });
  };
  return (
    <>
      <h1>
        <button class="quiet topic-picker" title="Choose topics" aria-haspopup="dialog" onClick={() => setOpen(true)}>
          <span class="cut">{scopeText(scope)}</span>
        </button>
      </h1>
      {isOpen && <TopicDialog scope={scope} onPick={pick} onClose={() => setOpen(false)} />}
    </>
  );
}

function TopicDialog({ scope, onPick, onClose }: PickerProps & { onClose: () => void }): VNode {
  const { winnow } = useSession();
  const { kind, name, stream } = scope;
  const entries = useLoad(() => Array.fromAsync(winnow.topics({ kind, name }, { stream, offsets: false })), []);
  const before = 'topics' in scope ? scope.topics.filter((one) => one !== ALL_TOPICS) : [];
  const [changed, setTicked] = useState<readonly string[]>();
  const ticked = changed ?? before;
  const [text, setText] = useState('');
  const words = text.split(',').flatMap((word) => word.trim() || []);
  const known = new Set(entries.value?.map(({ topic }) => topic));
  const fitting = (entries.value ?? []).filter(
    (entry) => words.length === 0 || words.some((word) => isFoundBy(word, entry)),
  );
  const listed = [...new Set([...(words.length === 0 ? before : []), ...fitting.map(({ topic }) => topic)])];
  // Typed words replace the current choice. Once the user has ticked a topic, words without `*` only filter the list.
  const typed = words.flatMap((word) => {
    if (word.includes('*')) return word;
    if (changed?.length) return [];
    const found = fitting.filter((entry) => isFoundBy(word, entry)).map(({ topic }) => topic);
    return known.has(word) || found.length === 0 ? word : found;
  });
  const kept = changed ?? (words.length === 0 ? before : []);
  const chosen = [...new Set([...kept, ...typed])];
  const pick = (names: readonly string[]): void =>
    onPick(
      names.length === 1 && known.has(names[0]!) ? { topic: names[0] } : { topics: names.join('\n') || undefined },
    );
  const toggle = (topic: string): void =>
    setTicked(ticked.includes(topic) ? ticked.filter((one) => one !== topic) : [...ticked, topic]);
  const action = { label: chosen.length === 0 ? 'Search all topics' : 'Search these', run: async () => pick(chosen) };
  return (
    <Dialog title="Choose topics" onClose={onClose} action={action}>
      <FindBox label="Names or patterns, such as orders, pay*" text={text} onText={setText} />
      <Loaded load={entries}>
        {() => (
          <ul class="bare topic-choices">
            {listed.slice(0, LISTED_MAX).map((topic) => (
              <li key={topic}>
                <input
                  type="checkbox"
                  aria-label={topic}
                  checked={ticked.includes(topic)}
                  onChange={() => toggle(topic)}
                />
                <button type="button" class="quiet grow" title={`Only ${topic}`} onClick={() => pick([topic])}>
                  {topic}
                </button>
              </li>
            ))}
            {listed.length === 0 && <li class="muted">No topic fits.</li>}
            {listed.length > LISTED_MAX && (
              <li class="muted">Type to find one of {counted(listed.length, 'topic')}.</li>
            )}
          </ul>
        )}
      </Loaded>
      <p class="muted cut">{chosen.length > 0 ? `Chosen: ${chosen.join(', ')}` : 'Click a topic, or tick several.'}</p>
    </Dialog>
  );
}

/** A pattern with `*` matches the topics that a search for it would read, so no views. Other words match substrings. */
function isFoundBy(word: string, { topic, is_view }: TopicEntry): boolean {
  if (!word.includes('*')) return topic.toLowerCase().includes(word.toLowerCase());
  return !is_view && matchesParts(word.split('*'), topic);
}
