// The command `completion`, which prints a script for bash, zsh, fish or PowerShell.

import { type Command, exactArgs } from "./command.ts";
import { UsageError } from "./exit.ts";

/** The script gets its candidates by running the program with `__complete`. */
export const completionCommand = (program: string): Command => ({
  use: `completion [${shells.join("|")}]`,
  words: shells,
  examples: [
    ["Complete in this bash session", `source <(${program} completion bash)`],
    ["Print the script for zsh, to save it in a folder of $fpath", `${program} completion zsh`],
  ],
  checkArgs: (args) => {
    exactArgs(1)(args);
    const [shell] = args as [string];
    if (shells.includes(shell)) return;
    const text = `invalid argument ${JSON.stringify(shell)} for "${program} completion"`;
    throw new UsageError(text);
  },
  run: async ({ args, out }) => {
    out.text(scripts[args[0] as keyof typeof scripts](program));
  },
});

/** `__complete` prints one candidate per line. A last line of `:4` turns off file name completion. */
const bash = (program: string): string => `# bash completion for ${program}
__${program}_complete() {
    local -a words
    local line directive=0
    words=("\${COMP_WORDS[@]:1:COMP_CWORD}")
    COMPREPLY=()
    # bash splits words at ":" and "=". The text before them is not part of a candidate.
    local typed="\${COMP_WORDS[COMP_CWORD]}"
    while IFS= read -r line; do
        case $line in
            :[0-9]*) directive=\${line#:} ;;
            "$typed"*) COMPREPLY+=("$line") ;;
        esac
    done < <("\${COMP_WORDS[0]}" __completeNoDesc "\${words[@]}" 2>/dev/null)
    if [[ \${#COMPREPLY[@]} -eq 0 && $directive -eq 0 ]]; then
        compopt -o default 2>/dev/null
    fi
}
complete -F __${program}_complete ${program}
`;

const zsh = (program: string): string => `#compdef ${program}
compdef _${program} ${program}

_${program}() {
    local -a candidates
    local line directive=0
    while IFS= read -r line; do
        if [[ $line == :<-> ]]; then
            directive=\${line#:}
        else
            # _describe cuts at the first colon.
            line=\${line//:/\\\\:}
            candidates+=("\${line/$'\\t'/:}")
        fi
    done < <("\${words[1]}" __complete "\${(@)words[2,CURRENT]}" 2>/dev/null)
    if (( \${#candidates} )); then
        _describe '${program}' candidates
    elif (( directive == 0 )); then
        _files
    fi
}

# Sourced as a file, and not found by compinit in fpath.
if [ "$funcstack[1]" = "_${program}" ]; then
    _${program}
fi
`;

const fish = (program: string): string => `# fish completion for ${program}
function __${program}_complete
    set -l words (commandline -opc)
    set -l typed (commandline -ct)
    $words[1] __complete $words[2..] "$typed" 2>/dev/null | string match -v -r '^:[0-9]+$'
end

function __${program}_files
    set -l words (commandline -opc)
    set -l typed (commandline -ct)
    $words[1] __complete $words[2..] "$typed" 2>/dev/null | string match -q ':0'
end

complete -c ${program} -e
complete -c ${program} -n 'not __${program}_files' -f
complete -c ${program} -a '(__${program}_complete)'
`;

/** The directive is not used: PowerShell offers file names whenever there is no candidate. */
const powershell = (program: string): string => `# PowerShell completion for ${program}
Register-ArgumentCompleter -Native -CommandName '${program}' -ScriptBlock {
    param($typed, $command, $cursor)
    # Words are passed on as text and never evaluated.
    $program, $words = $command.CommandElements |
        Where-Object { $_.Extent.EndOffset -lt $cursor } |
        ForEach-Object { if ($_.Value -is [string]) { $_.Value } else { $_.Extent.Text } }
    # Before 7.3, PowerShell drops an empty argument.
    $drops = "$PSNativeCommandArgumentPassing" -in '', 'Legacy'
    $last = if ($typed -eq '' -and $drops) { '""' } else { $typed }
    & $program __complete $words $last 2>$null | Select-Object -SkipLast 1 | ForEach-Object {
        $word, $about = $_ -split '\\t', 2
        if (-not $about) { $about = $word }
        [System.Management.Automation.CompletionResult]::new($word, $word, 'ParameterValue', $about)
    }
}
`;

const scripts = { bash, zsh, fish, powershell };
const shells = Object.keys(scripts);
