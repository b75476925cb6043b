/** The first lines of each built program, which start Node.js so that it interprets none of the program's arguments. */

/**
 * Node.js loads a configuration file, and the modules that it names, even if the option follows `--`. No program has such an option.
 */
const rejectNodeConfiguration =
  'for word; do case ${word%%=*} in --experimental-config-file | --experimental-default-config-file)' +
  ' echo "${0##*/}: unknown option ${word%%=*}" >&2; exit 2 ;; esac; done;';

/**
 * A shebang line portably takes only one argument, so the file starts as a shell script whose second line is a no-op in JavaScript.
 * Without `--`, Node.js would read `--env-file` even after the script's name.
 */
export const launcher = (environment = '', nodeOptions = ''): string =>
  `#!/bin/sh\n':' //; ${rejectNodeConfiguration} ${environment} exec node ${nodeOptions} -- "$0" "$@"`;

/**
 * Every user can list the arguments of a process, but not its environment. Before Node.js starts, this moves each argument that may
 * hold a secret into a variable: a join token, an assignment, a URL, a command line, and the value in `set NAME VALUE`.
 * `packages/cli/src/shell/hidden-arguments.ts` restores them.
 */
export const hideArguments =
  'systole_at=0 systole_verb= systole_name=; for word; do shift; systole_at=$((systole_at + 1)) systole_shown=$word;' +
  ' case $systole_verb/$word in set/[!-]* | set/-[!-]* | *=* | *://* | *\\ * | */systole*1.*)' +
  ' export "SYSTOLE_ARGUMENT_$systole_at=$word"; systole_shown="******" ;; esac;' +
  ' set -- "$@" "$systole_shown"; systole_verb=${systole_name%%[!a-z]*} systole_name=$word; done;';
