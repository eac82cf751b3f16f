/** Shows who may read a private view, and how to let someone. */
import type { ViewAccess, ViewAcl } from '../../wire/views.js';
import { shown } from '../terminal-text.js';
import type { PrintedMember } from './service-command.js';

export function aclMembers(access: ViewAccess | undefined): PrintedMember[] {
  if (access === undefined) return [];
  if (access.acls === undefined) return [['ACLs', "couldn't be listed"]];
  return access.acls.length === 0 ? [['ACLs', 'none']] : access.acls.map((acl) => ['ACL', aclText(acl)]);
}

function aclText({ principal, permission, operations, pattern, host }: ViewAcl): string {
  return `${permission} ${principal} ${operations.join(', ')} on ${pattern}${host === '*' ? '' : ` from ${host}`}`;
}

export function grantLines(access: ViewAccess): string[] {
  return [
    "To let a user read it, replace the words in capitals and run these, with an administrator's login in",
    "--command-config FILE. The first is for Winnow's login, so that the view always has an ACL. Name a group that",
    'only this user has: on a cluster that is open by default, its first ACL locks out all others.',
    ...access.commands.map((command) => `  ${shown(command)}`),
  ];
}
