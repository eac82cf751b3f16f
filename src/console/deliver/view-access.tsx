/** Shows who may read a private view, and the commands that grant access to it. */
import type { VNode } from 'preact';
import type { ViewAcl, ViewStatus } from '../../client/client.js';
import { admitsReader, commandsToShow } from '../../api/acl-commands.js';
import { Fold } from '../parts/controls.js';
import { KafkaCommands, Snippet } from '../parts/copy.js';
import { UNAVAILABLE } from '../parts/format.js';
import { useSession } from '../parts/session.js';
import { Loaded } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import { Visible } from '../records/value-text.js';
import { Warnings } from './findings.js';

export const ACCESS_TITLE = 'Who may read it';

interface AccessProps {
  readonly view: ViewStatus;
  /** The warnings that the page shows elsewhere. */
  readonly told?: readonly string[];
  /** For a new view, the commands for missing rights aren't folded. */
  readonly isNew?: boolean;
}

export function Access({ view, told = [], isNew = false }: AccessProps): VNode {
  const { name, topic, access } = view;
  const readRight = access?.policies === undefined ? 'Read' : 'kafka-cluster:ReadData';
  const about = `Consumers need ${readRight} on ${name}, and no ACL on ${topic}.`;
  if (view.problems.some(({ code }) => code === 'no_authorizer')) return <p>Every user, until the broker has ACLs.</p>;
  if (access === undefined) return <p>{`${about} The ACLs are ${UNAVAILABLE}. You lack filter:read.`}</p>;
  const { acls = [], warnings, notes = [], commands, policies } = access;
  const grant = policies ? (
    <Policies {...policies} />
  ) : (
    commands.length > 0 && <Commands commands={commandsToShow(access)} />
  );
  return (
    <>
      <p>{about}</p>
      <Warnings warnings={[...warnings, ...notes].filter(({ hint }) => !told.includes(hint))} />
      {acls.length > 0 && <Acls acls={acls} />}
      {grant &&
        (isNew && access.missing_commands?.length !== 0 ? grant : <Fold title="Let someone read it">{grant}</Fold>)}
    </>
  );
}

function Policies({ login, reader }: { login: string; reader: string }): VNode {
  return (
    <>
      <p class="muted">
        To let a role read it, replace the words in capitals and give it this IAM policy. The cluster's ARN has all but
        GROUP.
      </p>
      <Snippet text={reader} />
      <Fold title="The policy for Winnow's own role">
        <Snippet text={login} />
      </Fold>
    </>
  );
}

function Commands({ commands }: { commands: readonly string[] }): VNode {
  return (
    <>
      <p class="muted">
        {admitsReader(commands)
          ? 'To let a user read it, replace the words in capitals and run these:'
          : "To give Winnow's principal its ACL, run this:"}
      </p>
      <KafkaCommands commands={commands} />
      <Fold title="What the commands do">
        <p>
          Those without READER are for Winnow's principal, so that the view always has an ACL and the group's lag stays
          visible. On a cluster that is open by default, name a group that only this user has.
        </p>
      </Fold>
    </>
  );
}

/** Fetches and shows the ACLs of a view that was just created or changed. The reply to that change has no ACLs. */
export function LoadedAccess({ name, told }: { name: string; told: readonly string[] }): VNode {
  const { winnow } = useSession();
  const load = useLoad(() => winnow.view(name).status(), [name]);
  return (
    <section class="stack" aria-label={ACCESS_TITLE}>
      <Loaded load={load}>{(view) => <Access view={view} told={told} isNew />}</Loaded>
    </section>
  );
}

function Acls({ acls }: { acls: readonly ViewAcl[] }): VNode {
  return (
    <>
      <table class="cards" aria-label="ACLs">
        <thead>
          <tr>
            {['Principal', 'Permission', 'Operations', 'Topics', 'Host'].map((heading) => (
              <th>{heading}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {acls.map(({ principal, permission, operations, pattern, host }) => (
            <tr>
              <th scope="row">
                <Visible text={principal} />
              </th>
              <td>{permission === 'deny' ? <b>deny</b> : permission}</td>
              <td>{operations.join(', ')}</td>
              <td data-label="Topics">
                <span class="mono">{pattern}</span>
              </td>
              <td data-label="Host">{host === '*' ? 'any' : host}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {acls.some(({ host }) => host !== '*') && (
        <p class="muted">The broker compares a host with Winnow's address, not with the consumer's.</p>
      )}
    </>
  );
}
