import type { CommandEntry } from './command-table.js';
import { FILES, lookupFunctions } from './posix-lookup.js';

/** Works when it is evaluated, and as a file `_latchkey` in `fpath`. */
export const zshScript = (table: readonly CommandEntry[]): string => `#compdef latchkey

${lookupFunctions(table, ({ name, description }) => `${name}:${description}`)}

_latchkey() {
  local at=latchkey option= values= word
  local -ah commands flags
  for word in "\${(@)words[2,CURRENT-1]}"; do
    if [[ -n $option ]]; then option=
    elif [[ $word == -- ]]; then _files; return
    elif _latchkey_option "$at" "$word"; then option=$word
    elif _latchkey_command "$at $word"; then at="$at $word"
    fi
  done
  _latchkey_command "$at"
  if [[ -z $option && $PREFIX == --*=* ]]; then option=\${PREFIX%%=*} values=; compset -P 1 '*='; fi
  if [[ -n $option ]]; then _latchkey_option "$at" "$option"
  elif [[ $PREFIX == -* ]]; then _describe option flags; return
  elif (($#commands > 0)); then _describe command commands; return
  fi
  if [[ $values == ${FILES} ]]; then _files; else compadd -- \${=values}; fi
}

if [[ $funcstack[1] == _latchkey ]]; then _latchkey "$@"; else compdef _latchkey latchkey; fi`;
