/**
 * `winnow completion bash|zsh` prints a script that completes commands, options and their choices. The script is
 * generated from the registered commands. For everything else the shell completes file names and the user's clusters.
 */
import { Argument, type Command, Option } from 'commander';
import { shellWord } from '../core/shell-word.js';
import { STANDARD_OUTPUT } from './command-output.js';

type Shell = 'bash' | 'zsh';

/** Adds the command to the program. */
export function register(program: Command): void {
  program
    .command('completion')
    .description('print a completion script: source <(winnow completion bash)')
    .addArgument(new Argument('<shell>', 'the shell to print it for').choices(['bash', 'zsh']))
    .addOption(new Option('--clusters', 'print the names of the clusters, for that script').hideHelp())
    .action(async (shell: Shell, { clusters }: { clusters?: boolean }) => {
      if (!clusters) return STANDARD_OUTPUT.out([wordsFunction(program), CLUSTERS, SHELL_PARTS[shell]].join('\n'));
      const { namedClusters } = await import('./input/named-clusters.js');
      // Print only plain names, because bash applies shell expansion to completion candidates.
      for (const name of namedClusters({}).names) if (/^\w[\w-]*$/.test(name)) STANDARD_OUTPUT.out(name);
    });
}

/** A shell function that lists cluster names. It gets the command and the word, and skips words that can't be names. */
const CLUSTERS = `_winnow_clusters() {
  case "$2" in -*|*[!A-Za-z0-9_-]*) return 0 ;; esac
  case "$1" in grep|topics|fields|scan|preview|diff|ui|mcp) winnow completion bash --clusters 2>/dev/null ;; esac
  return 0
}`;

/**
 * Returns a shell function that works in both shells. It takes the words of the line, up to and including the one being
 * completed. It prints one candidate per line, or nothing if free text or a file is expected.
 */
function wordsFunction(program: Command): string {
  const commands = [...tree(program, program.name())];
  const paths = commands.slice(1).map(([path]) => shellWord(path));
  const choices = commands.flatMap(([path, command]) =>
    command.options
      .filter(({ required, optional }) => required || optional)
      .map(({ long, argChoices = [] }) => row(`${path} ${long}`, argChoices)),
  );
  const options = commands.map(([path, command]) => {
    const all = command.createHelp().visibleOptions(command);
    return row(
      path,
      all.map(({ long }) => long!),
    );
  });
  const words = commands.map(([path, command]) => {
    const below = command.createHelp().visibleCommands(command);
    const [first] = command.registeredArguments;
    return row(path, below.length > 0 ? below.map((one) => one.name()) : (first?.argChoices ?? []));
  });
  return `_winnow_words() {
  local at=${program.name()} last= in_path=1
  shift
  while [ $# -gt 1 ]; do
    last=$1
    if [ $in_path = 1 ]; then
      case "$at $1" in
        ${paths.join('|')}) at="$at $1" ;;
        *) in_path=0 ;;
      esac
    fi
    shift
  done
  case "$at $last" in
    ${choices.join('\n    ')}
  esac
  case "$1" in
    -*) case "$at" in
    ${options.join('\n    ')}
    esac ;;
    *) case "$at" in
    ${words.join('\n    ')}
    esac ;;
  esac
}`;
}

/** Every command with the words that lead to it, the program first. */
function* tree(command: Command, path: string): Generator<readonly [path: string, command: Command]> {
  yield [path, command];
  for (const below of command.commands) yield* tree(below, `${path} ${below.name()}`);
}

/** An arm of a `case` that prints these words and ends the function. */
function row(pattern: string, words: readonly string[]): string {
  const print = words.length === 0 ? '' : `printf '%s\\n' ${words.map(shellWord).join(' ')}; `;
  return `${shellWord(pattern)}) ${print}return 0 ;;`;
}

const SHELL_PARTS: Readonly<Record<Shell, string>> = {
  bash: `_winnow() {
  local IFS=$'\\n'
  COMPREPLY=($(compgen -W "$(_winnow_words "\${COMP_WORDS[@]:0:COMP_CWORD+1}")" -- "\${COMP_WORDS[COMP_CWORD]}"))
  [ \${#COMPREPLY[@]} = 0 ] || return 0
  local word=\${COMP_WORDS[COMP_CWORD]}
  COMPREPLY=($(compgen -W "$(_winnow_clusters "\${COMP_WORDS[1]}" "$word")" -- "$word"))
  [ \${#COMPREPLY[@]} != 0 ] || return 0
  while read -r word; do COMPREPLY+=("$word"); done < <(compgen -f -- "$word")
  compopt -o filenames -o nospace 2>/dev/null
}
complete -o default -F _winnow winnow`,
  zsh: `_winnow() {
  local -a found
  found=(\${(f)"$(_winnow_words "\${(@)words[1,CURRENT]}")"})
  if (( $#found )); then compadd -a found; return; fi
  compadd -S '' -- $(_winnow_clusters "$words[2]" "$words[CURRENT]")
  _files
}
compdef _winnow winnow`,
};
