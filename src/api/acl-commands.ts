/** Chooses the `kafka-acls` commands that the command line and the console show for a private view. */

interface AclCommands {
  readonly commands: readonly string[];
  readonly missing_commands?: readonly string[];
}

/** Returns the commands for missing ACLs. If none is missing, returns all but the first, which is for Winnow itself. */
export function commandsToShow({ commands, missing_commands: missing = commands }: AclCommands): readonly string[] {
  return missing.length > 0 ? missing : commands.slice(1);
}

/** False if the commands are only for Winnow's principal. */
export function admitsReader(commands: readonly string[]): boolean {
  return commands.some((command) => command.includes(' --consumer '));
}
