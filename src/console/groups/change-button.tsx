/** A button that opens "Change filter" for the view or group of a page, if the user may change that filter. */
import type { VNode } from 'preact';
import type { ViewDefinition } from '../../client/client.js';
import { ChangeFilterDialog } from '../deliver/change-filter.js';
import { definitionOf } from '../deliver/definition.js';
import { useSession } from '../parts/session.js';
import type { StatusActionProps } from './confirmations.js';
import { faultsOf, isPrivateView, isView } from './standing.js';
import { findSourceOfStatus, rightsOn, targetOf } from './watched.js';

interface ChangeButtonProps extends StatusActionProps {
  readonly label: string;
  /** What the dialog has filled in. All else is as in the present filter. */
  readonly proposed?: Partial<ViewDefinition>;
  readonly showsLists?: boolean;
}

export function ChangeButton({ status, ask, onEnd, label, proposed, showsLists }: ChangeButtonProps): VNode | null {
  const may = rightsOn(useSession().me, status);
  const isDeleted = isView(status) && status.state === 'deleted';
  if (!may.change || (status.binding && !may.readFilter) || isDeleted || faultsOf(status)) return null;
  const dialog = (
    <ChangeFilterDialog
      target={targetOf(status)}
      place={findSourceOfStatus(status)}
      isPrivate={isPrivateView(status)}
      proposed={proposed && status.revision && { ...definitionOf(status.revision), ...proposed }}
      showsLists={showsLists}
      onChanged={() => onEnd('The filter has changed.')}
      onClose={() => onEnd()}
    />
  );
  return <button onClick={() => ask(dialog)}>{label}</button>;
}
