/** Finds what makes a dialog, or the page of a view or group, say too much. */

/** Runs in the browser, so it can use nothing from outside itself. If a dialog is open, it looks at that. */
export function wordiness(): string[] {
  /** With titles, labels and buttons, but without warnings and data. */
  const WORDS_MAX = { dialog: 100, page: 150 };
  /** A warning must stay in plain sight however many there are, so each has a bound of its own. */
  const WARNING_WORDS_MAX = 65;
  const WARNINGS = '.note.warn, .note.bad, .note.remark, .stuck > .stack';
  /** Records, filters, names in lists, and what the user came to copy. */
  const DATA = 'pre, .mono, tbody, li, option, .cm-editor, .record-panel, .unseen';
  const dialog = document.querySelector(':modal');
  const root = dialog ?? document.querySelector('main')!;
  const words = new Map<Element, string[]>();
  const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
  for (let node = walker.nextNode(); node !== null; node = walker.nextNode()) {
    const parent = node.parentElement!;
    if (!parent.checkVisibility() || parent.matches('details:not([open])') || parent.closest(DATA)) continue;
    const owner = parent.closest(WARNINGS) ?? root;
    words.set(owner, [...(words.get(owner) ?? []), ...(node.textContent!.match(/\S*[a-z]\S*/gi) ?? [])]);
  }

  const faults: string[] = [];
  for (const [owner, some] of words) {
    const most = owner === root ? WORDS_MAX[dialog ? 'dialog' : 'page'] : WARNING_WORDS_MAX;
    if (some.length > most) faults.push(`has ${some.length} words, not at most ${most}: ${some.join(' ')}`);
    for (const word of some) if (/(?<![\w-])--[a-z]/.test(word)) faults.push(`names the flag ${word}`);
  }
  // The record that blocks a view needs most of the screen.
  const mayScroll = root.querySelector('.stuck') !== null;
  const beyond = root.scrollHeight - root.clientHeight;
  if (beyond > 0 && !mayScroll) faults.push(`is ${beyond} px too high for the screen`);
  return faults;
}
