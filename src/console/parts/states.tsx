/** What a screen says besides its content: that it loads, is empty or has failed, and what to beware of. */
import type { ComponentChildren, VNode } from 'preact';
import { Fold } from './controls.js';
import { Snippet } from './copy.js';
import { messageOf, splitCommand, withoutFlags } from './own-words.js';
import type { Load } from './use-load.js';

export function Problem({ error, retry }: { error: Error; retry?: () => void }): VNode {
  return (
    <div class="note bad" role="alert">
      <Advice text={messageOf(error)} />
      {retry && (
        <button type="button" onClick={retry}>
          Try again
        </button>
      )}
    </div>
  );
}

export function Empty({ title, children }: { title: string; children?: ComponentChildren }): VNode {
  return (
    <div class="empty">
      <h2>{title}</h2>
      {children}
    </div>
  );
}

export function Loaded<T>({
  load,
  children,
}: {
  load: Load<T | undefined>;
  children?: (value: T) => ComponentChildren;
}): VNode {
  if (load.error !== undefined) return <Problem error={load.error} retry={load.reload} />;
  return load.value === undefined ? <p class="loading">Loading…</p> : <>{children?.(load.value)}</>;
}

/** Shows each text once, as a warning. */
export function Notes({ texts }: { texts: readonly (string | false | undefined)[] }): VNode {
  return <>{[...new Set(texts)].map((text) => text && <Note text={text} />)}</>;
}

export function Note({ text, isMistake = false }: { text: string; isMistake?: boolean }): VNode {
  return (
    <div class={isMistake ? 'note bad' : 'note warn'} role={isMistake ? 'alert' : undefined}>
      <Advice text={text} />
    </div>
  );
}

/** Something to know. Unlike a warning, it needs no action. */
export function Remark({ text }: { text: string }): VNode {
  return (
    <div class="note remark" role="note">
      <Advice text={text} />
    </div>
  );
}

/** A message, with the command at its end folded away. */
function Advice({ text: whole }: { text: string }): VNode {
  const { text, tool } = splitCommand(whole);
  if (tool === undefined) return <Message text={text} />;
  return (
    <div class="grow">
      <Message text={text} />
      <Fold title="Show the command">
        <p>{tool.about}</p>
        <Snippet text={tool.command} />
      </Fold>
    </div>
  );
}

/** A message from the service, which puts code in backticks. */
export function Message({ text }: { text: string }): VNode {
  const pieces = withoutFlags(text).split(/`([^`]+)`/);
  return <span>{pieces.map((piece, at) => (at % 2 === 1 ? <code>{piece}</code> : piece))}</span>;
}
