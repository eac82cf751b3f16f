/** The editor of a filter: colours, completion from the sampled fields, and errors in place. */
import './editor.css';
import type { EditorView } from '@codemirror/view';
import type { VNode } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { FieldsReply } from '../../client/client.js';
import { fieldsOf } from '../cel/fields.js';
import { hasGap } from '../cel/tokens.js';
import type { TopicLocation } from '../parts/place.js';
import { useSession } from '../parts/session.js';
import { Message } from '../parts/states.js';
import { editorIn, type EditorInputs } from './editor-view.js';
import { type EditorFinding, fetchFindings } from './findings.js';
import { recentFilters, rememberFilter } from './recent-filters.js';

interface FilterEditorProps {
  readonly text: string;
  readonly onChange: (text: string) => void;
  /** Called on Enter. */
  readonly onSubmit?: (text: string) => void;
  /** The topic whose schema the filter is checked against. */
  readonly place?: TopicLocation | undefined;
  /** The sample whose fields and values are suggested. */
  readonly sample?: FieldsReply | undefined;
  /** True while the text isn't CEL, so it is neither coloured nor checked. */
  readonly isPlainText?: boolean;
  /** The placeholder of the empty editor. */
  readonly hint?: string;
  /** The accessible name. Default "Filter". */
  readonly label?: string;
}

const HINT = 'A filter such as status == "paid" && total > 100';

/** Debounce delay: longer than the pause between two keystrokes. */
const CHECK_DELAY_MS = 400;

export function FilterEditor(props: FilterEditorProps): VNode {
  const { hint = HINT, onChange, onSubmit, place, sample, isPlainText = false, label = 'Filter' } = props;
  // CodeMirror has one kind of line break, and positions must fit its text.
  const text = props.text.replace(/\r\n?/g, '\n');
  const { winnow } = useSession();
  const [check, setCheck] = useState({ checked: '', findings: [] as readonly EditorFinding[] });
  const [isListing, onList] = useState(false);
  // Don't check unfinished text: while suggestions are open, or while a condition row has left a blank to fill in.
  const isChecked = !isPlainText && text.trim() !== '' && !isListing && !hasGap(text);
  const findings = isChecked ? check.findings : [];
  const host = useRef<HTMLDivElement>(null);
  const view = useRef<EditorView>(null);
  const shown = useRef<EditorInputs>(null);
  shown.current = {
    label,
    isPlainText,
    fields: useMemo(() => fieldsOf(sample), [sample]),
    findings,
    checked: check.checked,
    onList,
    recent: () => (place ? recentFilters(place) : []),
    onChange: (typed) => typed === text || onChange(typed),
    onSubmit: (typed) => {
      if (place) rememberFilter(place, typed);
      onSubmit?.(typed);
    },
  };
  const write = (insert: string): void => {
    const { doc } = view.current!.state;
    const change = { changes: { from: 0, to: doc.length, insert }, selection: { anchor: insert.length } };
    // A different `userEvent` makes this change its own undo step, separate from the typing before it.
    view.current!.dispatch(insert === doc.toString() ? {} : { ...change, userEvent: 'replace' });
  };

  useLayoutEffect(() => {
    view.current = editorIn(host.current!.attachShadow({ mode: 'open' }), text, hint, () => shown.current!);
    return () => view.current!.destroy();
  }, []);
  // An opening <dialog> doesn't look into shadow roots for the field to focus, so focus the editor here.
  useEffect(() => void (host.current!.closest('dialog') && view.current!.focus()), []);
  useLayoutEffect(() => write(text), [text, isPlainText, isChecked, label, check]);
  useEffect(() => {
    let isWanted = true;
    const runCheck = async (): Promise<void> => {
      const found = isChecked ? await fetchFindings(winnow, text, place) : [];
      if (isWanted) setCheck({ checked: text, findings: found });
    };
    const timer = setTimeout(runCheck, isChecked ? CHECK_DELAY_MS : 0);
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }, [text, isChecked, place?.stream, place?.topic]);

  const fix = (fixed: string): void => {
    write(fixed);
    view.current!.focus();
  };
  // The last findings stay until the next are there, so that the page below doesn't jump with each key.
  return (
    <div class="filter-editor">
      <div ref={host} />
      <div class="findings" aria-live="polite" aria-busy={isChecked && check.checked !== text}>
        {findings.map(({ level, message, fixed }) => (
          <p class={level}>
            <Message text={message} />
            {fixed !== undefined && (
              <button type="button" disabled={check.checked !== text} title={fixed} onClick={() => fix(fixed)}>
                Fix it
              </button>
            )}
          </p>
        ))}
      </div>
    </div>
  );
}
