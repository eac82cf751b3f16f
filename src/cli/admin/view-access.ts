/** Formats the ACLs of a private view, and the commands that give a user access to it. */
import { admitsReader, commandsToShow } from '../../api/acl-commands.js';
import type { ViewAccess, ViewAcl } from '../../api/views.js';
import { shown } from '../terminal-text.js';
import type { PrintedMember } from './service-command.js';

export function aclMembers(access: ViewAccess | undefined): PrintedMember[] {
  if (access === undefined) return [];
  if (access.acls === undefined)
    return [['ACLs', access.commands.length === 0 ? "don't apply to roles" : "couldn't be listed"]];
  return access.acls.length === 0 ? [['ACLs', 'none']] : access.acls.map((acl) => ['ACL', aclText(acl)]);
}

function aclText({ principal, permission, operations, pattern, host }: ViewAcl): string {
  return `${permission} ${principal} ${operations.join(', ')} on ${pattern}${host === '*' ? '' : ` from ${host}`}`;
}

/** Returns the commands that grant missing permissions on the view. If none are missing, they add a reader. */
export function grantLines(access: ViewAccess): string[] {
  if (access.policies !== undefined) return policyLines(access.policies);
  if (access.commands.length === 0) return ["To let a user read it, give it a role on the view's topic alone."];
  const commands = commandsToShow(access);
  const about = admitsReader(commands)
    ? [
        "To let a user read it, replace the words in capitals and run these, with an administrator's credentials in",
        "--command-config FILE. Those without READER are for Winnow's principal. Name a group that only this user has:",
        'on a cluster that is open by default, its first ACL locks out all others.',
      ]
    : [
        "To give Winnow's principal its ACL on the view, run this, with an administrator's credentials in --command-config FILE.",
      ];
  return [...about, ...commands.map((command) => `  ${shown(command)}`)];
}

function policyLines({ login, reader }: NonNullable<ViewAccess['policies']>): string[] {
  return [
    "To let a role read it, replace the words in capitals and give it this IAM policy. The cluster's ARN has all but GROUP.",
    `  ${shown(reader)}`,
    "Winnow's own role needs this one:",
    `  ${shown(login)}`,
  ];
}
