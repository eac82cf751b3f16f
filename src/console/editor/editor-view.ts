/** Sets CodeMirror up for a filter: its keys, colours, marks and list of suggestions. */
import {
  acceptCompletion,
  autocompletion,
  closeCompletion,
  type CompletionSource,
  completionStatus,
  currentCompletions,
  moveCompletionSelection,
  startCompletion,
} from '@codemirror/autocomplete';
import { history, historyKeymap, insertNewline, standardKeymap } from '@codemirror/commands';
import type { EditorState } from '@codemirror/state';
import {
  Decoration,
  type DecorationSet,
  EditorView,
  highlightSpecialChars,
  keymap,
  placeholder,
} from '@codemirror/view';
import type { KnownField } from '../cel/fields.js';
import { tokensOf } from '../cel/tokens.js';
import { escaped } from '../records/hidden.js';
import type { EditorFinding } from './findings.js';
import { type Suggestion, suggestionsAfter } from './suggestions.js';

/** The editor's current props. After changing them, dispatch an empty transaction to make CodeMirror redraw. */
export interface EditorInputs {
  readonly label: string;
  readonly isPlainText: boolean;
  readonly fields: readonly KnownField[];
  /** Errors and warnings for the text in `checked`, which may be older than the editor's text. */
  readonly findings: readonly EditorFinding[];
  readonly checked: string;
  readonly recent: () => readonly string[];
  readonly onChange: (text: string) => void;
  readonly onSubmit: (text: string) => void;
  readonly onList: (isOpen: boolean) => void;
}

/** The page's style sheet doesn't reach into a shadow root, but its variables do. */
const THEME = EditorView.theme({
  '&': { border: '1px solid var(--line-strong)', borderRadius: 'var(--radius)', background: 'var(--page)' },
  '&.cm-focused': { outline: '2px solid var(--accent)', outlineOffset: '-1px' },
  '.cm-scroller': { font: '13px/20px var(--mono)', maxHeight: '30vh', overflow: 'auto' },
  '.cm-content': { padding: '5px 4px', caretColor: 'var(--text)' },
  '.cm-placeholder': { color: 'var(--muted)', fontFamily: 'system-ui, sans-serif' },
  mark: { color: 'var(--accent)', background: 'var(--accent-soft)' },
  '.comment': { color: 'var(--muted)' },
  '.string': { color: 'var(--string)' },
  '.number': { color: 'var(--number)' },
  '.keyword': { color: 'var(--keyword)' },
  '.error': { textDecoration: 'underline wavy var(--bad)', background: 'var(--bad-soft)' },
  '.warning': { textDecoration: 'underline wavy var(--bar)' },
  '.cm-tooltip': { background: 'var(--page)', border: '1px solid var(--line-strong)', borderRadius: 'var(--radius)' },
  '.cm-tooltip-below': { marginTop: '10px', boxShadow: '0 6px 20px #0003' },
  '.cm-tooltip.cm-tooltip-autocomplete > ul': { font: '12px var(--mono)', maxHeight: '250px', padding: '4px' },
  '.cm-tooltip.cm-tooltip-autocomplete > ul > li': { display: 'flex', gap: '24px', padding: '5px 8px' },
  '.cm-tooltip.cm-tooltip-autocomplete > ul > li:hover': { background: 'var(--hover)' },
  '.cm-tooltip.cm-tooltip-autocomplete > ul > li[aria-selected]': { background: 'var(--accent-soft)', color: 'unset' },
  '.cm-completionLabel': { flex: '1', overflow: 'hidden', textOverflow: 'ellipsis' },
  '.cm-completionDetail': { color: 'var(--muted)', font: '12px/1.2 system-ui, sans-serif' },
});

/** The content security policy lets CodeMirror add its styles only to a shadow root. */
export function editorIn(root: ShadowRoot, doc: string, hint: string, shown: () => EditorInputs): EditorView {
  /** The editor's text when Arrow Up was pressed. Until that text changes, only recent filters are suggested. */
  let recalledAt: EditorState['doc'] | undefined;
  const findingsIn = (state: EditorState): readonly EditorFinding[] =>
    shown().checked === state.doc.toString() ? shown().findings : [];

  const offered = (state: EditorState, isAsked: boolean): Suggestion[] => {
    const [text, { head }] = [state.doc.toString(), state.selection.main];
    const isRecalled = recalledAt === state.doc;
    const recent = isRecalled || text === '' ? shown().recent() : [];
    const next = isRecalled ? [] : suggestionsAfter(text.slice(0, head), shown().fields);
    const isComplete = text === '' || next.some(({ label, from }) => label === text.slice(from, head));
    const earlier = recent.map((label) => ({ label, detail: 'recent', from: 0, to: text.length }));
    return isComplete && !isAsked ? [] : [...earlier.filter(({ label }) => label !== text), ...next];
  };
  const source: CompletionSource = ({ state, pos, explicit }) => {
    const options = offered(state, explicit).map((one) => ({
      ...one,
      displayLabel: escaped(one.label.replaceAll('\n', ' ')),
      apply: (view: EditorView) => applySuggestion(view, one),
    }));
    return { from: options[0]?.from ?? pos, options, filter: false };
  };
  const takeFirst = (view: EditorView): boolean => {
    // The displayed list lags behind typing, so compute the first suggestion again.
    const [first] = completionStatus(view.state) === null ? [] : offered(view.state, isListing(view.state));
    if (first !== undefined) applySuggestion(view, first);
    return first !== undefined;
  };
  const submit = (view: EditorView): boolean => {
    closeCompletion(view);
    shown().onSubmit(view.state.doc.toString());
    return true;
  };
  const openListAtEdge = (view: EditorView, isUp: boolean): boolean => {
    const { doc: text, selection } = view.state;
    const [caret, edge] = [selection.main.head, isUp ? 0 : text.length].map((at) => view.coordsAtPos(at));
    // If the text has a line above (or below) the caret, let the arrow key move the caret instead.
    if (!caret || !edge || Math.abs(caret.top - edge.top) > view.defaultLineHeight / 2) return false;
    recalledAt = isUp ? text : undefined;
    return startCompletion(view);
  };
  const keys = [
    { key: 'Enter', run: (view: EditorView) => acceptCompletion(view) || submit(view), shift: insertNewline },
    { key: 'Tab', run: (view: EditorView) => acceptCompletion(view) || takeFirst(view) },
    { key: 'ArrowDown', run: (view: EditorView) => moveCompletionSelection(true)(view) || openListAtEdge(view, false) },
    { key: 'ArrowUp', run: (view: EditorView) => moveCompletionSelection(false)(view) || openListAtEdge(view, true) },
    { key: 'Escape', run: closeCompletion, stopPropagation: true },
    { key: 'Ctrl-Space', run: startCompletion },
  ];
  const extensions = [
    THEME,
    EditorView.lineWrapping,
    // A filter from a link or a paste must not look like another one.
    highlightSpecialChars({
      addSpecialChars: /[\u00a0\u202a-\u202f\u2060-\u2068]/,
      render: (code) =>
        Object.assign(document.createElement('mark'), { textContent: escaped(String.fromCodePoint(code)) }),
    }),
    history(),
    placeholder(hint),
    keymap.of([...keys, ...standardKeymap, ...historyKeymap]),
    autocompletion({
      override: [source],
      defaultKeymap: false,
      selectOnOpen: false,
      icons: false,
      activateOnTypingDelay: 20,
      interactionDelay: 0,
    }),
    EditorView.domEventHandlers({ click: (_, view) => void (view.state.doc.length === 0 && startCompletion(view)) }),
    EditorView.decorations.of(({ state }) =>
      shown().isPlainText ? Decoration.none : marksOf(state.doc.toString(), findingsIn(state)),
    ),
    EditorView.contentAttributes.of(({ state }) => ({
      'aria-label': shown().label,
      'aria-invalid': String(findingsIn(state).some(({ level }) => level === 'error')),
    })),
    EditorView.updateListener.of(({ docChanged, state }) => {
      if (docChanged) shown().onChange(state.doc.toString());
      shown().onList(isListing(state));
    }),
  ];
  return new EditorView({ root, parent: root, doc, selection: { anchor: doc.length }, extensions });
}

function isListing(state: EditorState): boolean {
  return currentCompletions(state).length > 0;
}

/** Inserts a suggestion. If it has no `to`, it also replaces the rest of the word that the caret is in. */
function applySuggestion(view: EditorView, { label, from, to, before = label, after = '' }: Suggestion): void {
  const { head } = view.state.selection.main;
  const rest = /["']/.test(view.state.sliceDoc(from, head)) ? /^(?:[\w-]*["']\]?)?/ : /^\w*/;
  const end = rest.exec(view.state.sliceDoc(head))![0];
  const kept = end.endsWith(']') && !before.endsWith(']') ? 1 : 0;
  const changes = { from, to: to ?? head + end.length - kept, insert: before + after };
  view.dispatch({ changes, selection: { anchor: from + before.length }, userEvent: 'input.complete' });
  closeCompletion(view);
  if (/[ (]$/.test(before)) startCompletion(view);
}

function marksOf(text: string, findings: readonly EditorFinding[]): DecorationSet {
  const colours = tokensOf(text).filter(({ kind }) => kind !== 'name' && kind !== 'operator');
  const marks = [...colours, ...findings.flatMap(({ level, mark }) => (mark ? { kind: level, ...mark } : []))];
  return Decoration.set(
    marks.map(({ kind, from, to }) => Decoration.mark({ class: kind }).range(from, to)),
    true,
  );
}
