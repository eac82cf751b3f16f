/** A modal dialog. The browser keeps the focus inside it, closes it on Escape, and gives the focus back. */
import type { ComponentChildren, VNode } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Problem } from './states.js';
import { errorOf } from './use-load.js';

export interface DialogAction {
  readonly label: string;
  /** If it fails, the dialog shows why. The dialog doesn't close by itself. */
  readonly run: () => Promise<unknown>;
  readonly isDisabled?: boolean;
  /** True if the action can lose records or remove a filter. The button is then styled as dangerous. */
  readonly isRisky?: boolean;
}

export interface DialogProps {
  readonly title: string;
  readonly onClose: () => void;
  readonly isWide?: boolean;
  /** Without it, the dialog only has "Close". */
  readonly action?: DialogAction | undefined;
  readonly children: ComponentChildren;
}

export function Dialog({ title, onClose, isWide, action, children }: DialogProps): VNode {
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<Error>();
  useLayoutEffect(() => {
    const shown = dialog.current!;
    shown.showModal();
    return () => shown.close();
  }, []);
  // The `close` event also fires after a dialog is unmounted, and must not close the dialog that replaced it.
  const closed = (): void => void (dialog.current && onClose());
  // A running action can't be cancelled, so ignore Escape until its outcome can be shown.
  const escaped = (event: Event): void => void (isBusy && event.preventDefault());
  const submit = (event: Event): void => {
    event.preventDefault();
    if (action === undefined || isBusy || action.isDisabled) return;
    setBusy(true);
    setError(undefined);
    action
      .run()
      .catch((thrown: unknown) => setError(errorOf(thrown)))
      .finally(() => setBusy(false));
  };
  return (
    <dialog
      ref={dialog}
      class={isWide ? 'wide' : undefined}
      aria-labelledby={titleId}
      onCancel={escaped}
      onClose={closed}
    >
      <form class="stack" onSubmit={submit}>
        <h2 id={titleId}>{title}</h2>
        {children}
        {error && <Problem error={error} />}
        <div class="row end">
          <button type="button" disabled={isBusy} onClick={onClose}>
            {action ? 'Cancel' : 'Close'}
          </button>
          {action && (
            <button class={action.isRisky ? 'risky' : 'primary'} disabled={action.isDisabled} aria-busy={isBusy}>
              {action.label}
            </button>
          )}
        </div>
      </form>
    </dialog>
  );
}
