/** A filter that is being written in a dialog: its editors, and its trial on the newest records. */
import type { VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { type FilterDefinition, ServiceError } from '../../client/client.js';
import { hasGap } from '../cel/tokens.js';
import { ConditionRows } from '../conditions/condition-rows.js';
import { FilterEditor } from '../editor/filter-editor.js';
import { Tabs } from '../parts/controls.js';
import type { TopicLocation } from '../parts/place.js';
import { useSession } from '../parts/session.js';
import { type Load, useLoad } from '../parts/use-load.js';
import { withRegistry } from '../parts/with-registry.js';
import { emptyIn, optionsText, textOf, withoutLists } from './definition.js';
import { type Diff, readDiff } from './filter-diff.js';
import { TYPING_MS } from './findings.js';
import { type Preview, rangeOf, readPreview } from './sample.js';

/** What an empty editor shows in each language. */
const EXAMPLES: Readonly<Record<string, string>> = {
  cel: 'status == "paid"',
  laser: '{"v": 1, "evaluator_version": 1, "codec": "json", "expr": {"present": "status"}}',
  net: '{"path": "status", "value": "paid"}',
  iii: '{"input.status": {"$eq": "paid"}}',
};

interface DraftEditorProps {
  readonly label: string;
  readonly place: TopicLocation | undefined;
  readonly draft: FilterDefinition;
  readonly onChange: (draft: FilterDefinition) => void;
}

export function DraftEditor({ label, place, draft, onChange }: DraftEditorProps): VNode {
  const session = useSession();
  const { dialect = 'laser' } = draft;
  const [hasRows, setHasRows] = useState(false);
  const sample = useLoad(async () => session.winnow.fields(rangeOf(session, place)), []).value;
  // Filters aren't translated between dialects, so each dialect keeps its own draft.
  const drafts = useRef(new Map<string, FilterDefinition>()).current;
  const first = useRef(draft).current;
  const switchTo = (next: string): void => {
    drafts.set(dialect, draft);
    onChange(drafts.get(next) ?? emptyIn(session, next, first));
  };
  const editor = { text: textOf(draft), sample, onChange: (filter: string) => onChange({ ...draft, filter }) };
  const isCel = dialect === 'cel';
  return (
    <>
      <div class="row">
        <span class="muted">Language</span>
        <div class="grow">
          <Tabs label="Language" value={dialect} names={Object.keys(EXAMPLES)} onChoose={switchTo} />
        </div>
        {isCel && (
          <button type="button" aria-pressed={hasRows} onClick={() => setHasRows(!hasRows)}>
            Conditions
          </button>
        )}
      </div>
      <FilterEditor
        key={dialect}
        {...editor}
        {...{ label, place }}
        isPlainText={!isCel}
        hint={`A filter such as ${EXAMPLES[dialect]}`}
      />
      {isCel && hasRows && (
        <div onKeyDown={ignoreEnter}>
          <ConditionRows {...editor} />
        </div>
      )}
    </>
  );
}

/** Enter in a row would press the dialog's button, and save a filter whose next condition is still to come. */
function ignoreEnter(event: KeyboardEvent): void {
  if (event.key === 'Enter' && event.target instanceof HTMLInputElement) event.preventDefault();
}

/** Says what a draft still needs, or nothing if it can be tried. */
export function describeIncompleteDraft(draft: FilterDefinition): string | undefined {
  if (textOf(draft).trim() === '') return 'Write a filter to see which records would come and go.';
  return draft.dialect === 'cel' && hasGap(textOf(draft)) ? 'Finish or remove each unfinished condition.' : undefined;
}

/** True if the editor already underlines this error. The editor checks only CEL text, without the filter's options. */
export function isShownInEditor(error: Error, draft: FilterDefinition): boolean {
  return error instanceof ServiceError && 'position' in error.problem && optionsText(withoutLists(draft)) === '';
}

interface DraftTrial {
  /** Has a value once the draft is known to be valid. `diff` and `preview` load only then. */
  readonly check: Load<object | false>;
  readonly diff: Load<Diff>;
  readonly preview: Load<Preview>;
}

/** Validates the draft and tries it on recent records. Sends no request while the user types or `isReady` is false. */
export function useTrial(
  place: TopicLocation | undefined,
  before: FilterDefinition | undefined,
  after: FilterDefinition,
  isReady: boolean,
): DraftTrial {
  const session = useSession();
  const inputs = [after, JSON.stringify(before)];
  const check = useLoad(async (signal) => {
    await new Promise((resolve) => setTimeout(resolve, TYPING_MS));
    return (
      isReady &&
      !signal.aborted &&
      withRegistry(place, (named) => session.winnow.filters.validate({ ...withoutLists(after), ...named }))
    );
  }, inputs);
  const onceValid = <T,>(read: () => Promise<T>): Promise<T> => (check.value ? read() : new Promise(() => {}));
  const diff = useLoad(() => onceValid(() => readDiff(session, { place, before, after })), [check.value]);
  const preview = useLoad(() => onceValid(() => readPreview(session, place, after)), [check.value]);
  return { check, diff, preview };
}
