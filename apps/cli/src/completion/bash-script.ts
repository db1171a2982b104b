import type { CommandEntry } from './command-table.js';
import { FILES, lookupFunctions } from './posix-lookup.js';

/** Bash splits words at "=" and ":", so an option's value may be several words. */
export const bashScript = (table: readonly CommandEntry[]): string => `${lookupFunctions(table, ({ name }) => name)}

_latchkey() {
  local current=\${COMP_WORDS[COMP_CWORD]} at=latchkey option= values= word index
  local -a commands flags
  for ((index = 1; index < COMP_CWORD; index++)); do
    word=\${COMP_WORDS[index]}
    if [[ -n $option ]]; then [[ $word == = ]] || option=
    elif [[ $word == -- ]]; then option=--; break
    elif _latchkey_option "$at" "$word"; then option=$word
    elif _latchkey_command "$at $word"; then at="$at $word"
    fi
  done
  _latchkey_command "$at"
  if [[ $option == -- ]]; then values=${FILES}
  elif [[ -n $option ]]; then _latchkey_option "$at" "$option"; current=\${current#=}
  elif [[ $current == -* ]]; then values=\${flags[*]}
  elif ((\${#commands[@]} > 0)); then values=\${commands[*]}
  fi
  COMPREPLY=()
  if [[ $values == ${FILES} ]]; then
    compopt -o default 2> /dev/null || while IFS= read -r word; do COMPREPLY+=("$word"); done < <(compgen -f -- "$current")
  else
    for word in $values; do [[ $word != "$current"* ]] || COMPREPLY+=("$word"); done
  fi
}

complete -F _latchkey latchkey`;
