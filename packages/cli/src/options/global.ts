/** The options that every command accepts. `shell/options.ts` parses them. */

export const optionHelp: readonly (readonly [string, string])[] = [
  ['--socket PATH', 'path of the daemon socket (default: /run/systole/systole.sock)'],
  ['--config FILE', 'configuration file to read the socket path from (default: /etc/systole/systole.yaml)'],
  ['--format text|json', 'output format; --json is short for --format json'],
  [
    '--wait[=SECONDS], -w',
    'wait until the cluster has carried out the command, and fail if the requested state was not reached',
  ],
  ['--dry-run, -n', 'show what would change and how the cluster would react, without changing anything'],
  ['--force, -F', 'do not prompt for confirmation, and accept that other services stop'],
  ['--file FILE, -f', 'run the commands in FILE (- for standard input)'],
  ['--cib NAME, -c', 'operate on a shadow copy (see systole help cib)'],
  ['--display plain|color, -D', 'disable or enable coloured output'],
  ['--help, -h', 'show help for a command'],
  ['--version', 'print the version'],
];
