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
