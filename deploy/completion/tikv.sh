# shellcheck shell=bash
# Bash completion for tikv-ctl, tikv-server and pd-server.  Commands and options come from each program's
# --help, so they are never out of date.

_tikv_subcommands() { sed -n '/^Subcommands:/,/^$/s/^  \([a-z][a-z-]*\).*/\1/p'; }
_tikv_options() { sed -n 's/^  \(-[^ ]*\).*/\1/p' | tr ',' '\n' | grep -e '^--'; }

_tikv_complete() {
  local current=${COMP_WORDS[COMP_CWORD]} path=() help word words
  help=$("$1" --help 2>/dev/null)
  words=$(_tikv_options <<<"$help")
  for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    _tikv_subcommands <<<"$help" | grep -qxF -e "$word" || continue
    path+=("$word")
    help=$("$1" "${path[@]}" --help 2>/dev/null)
    words+=$'\n'$(_tikv_options <<<"$help")
  done
  [[ $current == -* ]] || words=$(_tikv_subcommands <<<"$help")
  mapfile -t COMPREPLY < <(compgen -W "$words" -- "$current" | sort -u)
}

complete -o default -F _tikv_complete tikv-ctl tikv-server pd-server
