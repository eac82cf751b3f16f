/** Copies text to the clipboard. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Fold } from './controls.js';

export function CopyButton({ text, label = 'Copy' }: { text: string; label?: string }): VNode {
  const [outcome, setOutcome] = useState<string>();
  const copy = ({ currentTarget: button }: { currentTarget: HTMLButtonElement }): void => {
    // The label returns when the user presses another button, which would miss the click if it moved then.
    button.style.minWidth = `${button.getBoundingClientRect().width}px`;
    // Browsers give no `navigator.clipboard` to a page that comes over plain HTTP from another machine.
    const write = (event: ClipboardEvent): void => {
      event.clipboardData?.setData('text/plain', text);
      event.preventDefault();
    };
    document.addEventListener('copy', write);
    setOutcome(document.execCommand('copy') ? 'Copied' : 'Not copied');
    document.removeEventListener('copy', write);
  };
  return (
    <button type="button" class="quiet" onClick={copy} onBlur={() => setOutcome(undefined)}>
      {outcome ?? label}
    </button>
  );
}

/** Commands of Kafka's own tools. */
export function KafkaCommands({ commands }: { commands: readonly string[] }): VNode {
  return (
    <>
      {commands.map((command) => (
        <Snippet text={command} />
      ))}
      <Fold title="If the broker needs authentication">
        <p>
          Put an administrator's credentials into a file, and add <code>--command-config FILE</code>.
        </p>
      </Fold>
    </>
  );
}

/** Lines of code or settings, with a button that copies them. */
export function Snippet({ text }: { text: string }): VNode {
  return (
    <div class="snippet">
      <pre>{text}</pre>
      <CopyButton text={text} />
    </div>
  );
}
