// Shell code that gives a command over SSH the environment of a login, where modules, conda and nvm set themselves up.
import { quoted } from '../../base/node/shell.js'

const [BEGIN, END] = ['@skein-begin@', '@skein-end@']

/**
 * Typed into the user's shell; it means the same in sh, csh and fish. The first line loads a lazy nvm. The second notes
 * which shell has read it, and then kills that one, so that it neither saves its history nor runs its logout file.
 */
const typed = [
  ' node -v </dev/null',
  ` /bin/sh -c 'export skein_shell="$(readlink /proc/$PPID/exe)"; echo; echo ${BEGIN}; export -p; kill -9 $PPID'`,
  ' exit',
]

/** The first marks all that the shell starts. The others keep it from replacing itself with tmux or screen. */
const variables = { skein_login: '$$', TMUX: 'skein', STY: 'skein' }
const assignments = Object.entries(variables)
  .map((pair) => pair.join('='))
  .join(' ')

/** `adopt SHELL FLAGS` exports what that shell has after its start-up files, and fails if it never gets past them. */
const adopt = [
  // A background job keeps the pipe open, so sed must not wait for its end.
  `found=$({ printf '%s\\n' ${typed.map((line) => quoted(line, 'linux')).join(' ')} | ${assignments} "$@"; echo; echo ${END}; } 2>/dev/null` +
    ` | sed -n -e '/^${END}$/q' -e '1,/^${BEGIN}$/!p')`,
  // Without /proc, as on a Mac, nothing is ended.
  'kill $(grep -slzx "skein_login=$$" /proc/[0-9]*/environ | cut -d/ -f3) 2>/dev/null',
  '[ -n "$found" ] || return',
  'command eval "$found"',
  // ssh-agent hides its environment. One that is older than this connection belongs to the user's other sessions.
  'grep -sqx ssh-agent "/proc/$SSH_AGENT_PID/comm" && [ "$(started "$SSH_AGENT_PID")" -ge "$(started $$)" ]' +
    ' && kill "$SSH_AGENT_PID" && unset SSH_AGENT_PID SSH_AUTH_SOCK',
  `unset ${Object.keys(variables).join(' ')}`,
]

/** Defines `adopt`, and adopts an interactive login. */
export const loginEnvironment: readonly string[] = [
  `started() { cut -d' ' -f22 "/proc/$1/stat"; }`,
  `adopt() { ${adopt.join('; ')}; }`,
  // csh takes -l only alone.
  'adopt "$SHELL" -il || { adopt "$SHELL" -l; adopt "$SHELL" -i; }',
  // After `exec zsh` in .bashrc, that shell was not interactive.
  '[ -z "$skein_shell" ] || [ "$skein_shell" -ef "$SHELL" ] || adopt "$skein_shell" -i',
]
