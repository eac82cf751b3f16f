/** Finds what makes a page hard to read. */

/** Runs in the browser, so it can use nothing from outside itself. If a dialog or menu is open, it looks at that. */
export function layoutFaults(): string[] {
  /** The boxes of letters in neighbouring lines and cells touch by this much. */
  const SLACK_PX = 2;
  /** These are meant to scroll sideways. */
  const SCROLLERS = '.record-table, .cm-scroller';
  const root = document.querySelector(':popover-open') ?? document.querySelector(':modal') ?? document.body;
  const faults = new Set<string>();
  const lines: { node: Text; box: DOMRect; scroller: Element | undefined; seen: DOMRect }[] = [];
  const quoted = (node: Text): string => JSON.stringify(node.data.slice(0, 40));
  const parentOf = (node: Node): Element | undefined => node.parentElement ?? (node.parentNode as ShadowRoot).host;

  function common(a: DOMRect, b: DOMRect): DOMRect {
    const [left, top] = [Math.max(a.left, b.left), Math.max(a.top, b.top)];
    const [right, bottom] = [Math.min(a.right, b.right), Math.min(a.bottom, b.bottom)];
    return new DOMRect(left, top, Math.max(0, right - left), Math.max(0, bottom - top));
  }

  /** `box` is what scrolling can bring into view of a line, and `seen` is what is in view now. */
  function addLine(node: Text, whole: DOMRect): void {
    let [box, seen] = [whole, whole];
    let scroller: Element | undefined;
    for (let outer = parentOf(node); outer !== undefined; outer = parentOf(outer)) {
      const { overflowX, textOverflow, display, position } = getComputedStyle(outer);
      if (overflowX !== 'visible' && display !== 'inline') {
        const frame = outer.getBoundingClientRect();
        seen = common(seen, frame);
        if (overflowX === 'auto' || overflowX === 'scroll') scroller ??= outer;
        if (scroller === undefined) {
          const isCut = box.width - seen.width > SLACK_PX || box.height - seen.height > SLACK_PX;
          if (isCut && textOverflow !== 'ellipsis') faults.add(`${quoted(node)} is clipped`);
          box = seen;
        }
      }
      if (position === 'fixed') break;
    }
    if (seen.width > 0 && (seen.left < -SLACK_PX || seen.right > innerWidth + SLACK_PX))
      faults.add(`${quoted(node)} is off the screen`);
    if (box.width > 0) lines.push({ node, box, scroller, seen });
  }

  function addText(node: Text): void {
    const range = document.createRange();
    range.selectNodeContents(node);
    const boxes = [...range.getClientRects()];
    const lineCount = new Set(boxes.map(({ top }) => top)).size;
    if (lineCount > 3 && node.length / lineCount < 8) faults.add(`${quoted(node)} has a few letters on each line`);
    for (const box of boxes) addLine(node, box);
  }

  function checkScrolling(element: Element): void {
    const mayScroll = element === document.documentElement || /auto|scroll/.test(getComputedStyle(element).overflowX);
    if (mayScroll && element.scrollWidth > element.clientWidth + 1 && !element.matches(SCROLLERS))
      faults.add(`<${element.localName} class="${element.className}"> scrolls sideways`);
  }

  /** The text of a closed `<select>` has no boxes, so the select is compared with a copy that may take any width. */
  function checkSelect(select: HTMLSelectElement): void {
    const { text = '' } = select.selectedOptions[0] ?? {};
    const { whiteSpace, textOverflow } = getComputedStyle(select);
    if (text === '' || whiteSpace === 'normal' || textOverflow === 'ellipsis') return;
    const copy = document.createElement('select');
    copy.add(new Option(text));
    copy.style.cssText = 'position: fixed; max-width: none; min-width: 0; width: auto';
    select.after(copy);
    if (copy.offsetWidth - select.offsetWidth > SLACK_PX) faults.add(`${JSON.stringify(text)} is clipped`);
    copy.remove();
  }

  function visit(element: Element): void {
    if (element.matches('.unseen, .cm-announced')) return;
    const isVisible = element.checkVisibility({ opacityProperty: true, visibilityProperty: true });
    if (isVisible) checkScrolling(element);
    if (isVisible && element instanceof HTMLSelectElement) checkSelect(element);
    for (const child of (element.shadowRoot ?? element).childNodes) {
      if (child instanceof Element) visit(child);
      else if (isVisible && child instanceof Text && child.data.trim() !== '') addText(child);
    }
  }

  checkScrolling(document.documentElement);
  visit(root);
  for (const [at, one] of lines.entries()) {
    for (const other of lines.slice(at + 1)) {
      const both = one.scroller === other.scroller ? common(one.box, other.box) : common(one.seen, other.seen);
      if (one.node !== other.node && both.width > SLACK_PX && both.height > SLACK_PX)
        faults.add(`${quoted(one.node)} overlaps ${quoted(other.node)}`);
    }
  }
  return [...faults];
}
