/** Chooses the `kafka-acls` commands that the command line and the console show for a private view. */

interface AclCommands {
  readonly commands: readonly string[];
  readonly missing_commands?: readonly string[];
}

/** Those for the rights that are missing, or else those for a further reader, which follow the login's. */
export function commandsToShow({ commands, missing_commands: missing = commands }: AclCommands): readonly string[] {
  return missing.length > 0 ? missing : commands.slice(1);
}

/** False if the commands are only for Winnow's principal. */
export function admitsReader(commands: readonly string[]): boolean {
  return commands.some((command) => command.includes(' --consumer '));
}
