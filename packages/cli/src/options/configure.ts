/** Options of the commands in `tree/configure.ts` and `tree/cib.ts`. */

export const configureOptions = [
  ['--file FILE', 'run the configuration statements in FILE'],
  ['--to-xml', 'print the resulting CIB as XML instead of changing the cluster; needs no daemon'],
  ['--base FILE', 'with --to-xml, start from the CIB in FILE'],
] as const;

export const showOptions = [
  ['--from-xml FILE', 'show the configuration in a CIB file instead of the live configuration'],
] as const;

export const getPropertyOptions = [['--true, -t', 'print the value as true or false']] as const;

export const importOptions = [
  [
    '--adopt',
    'take over services that another cluster manager left running: enable maintenance mode, also import ' +
      'promotion scores, fail counts, other node attributes and tickets, and report which resources are found ' +
      'running',
  ],
  ['--prune', 'remove the services that the file omits; their data is kept'],
] as const;

export const saveOptions = [
  [
    '--definitions',
    'omit the state of operators and agents, such as standby, target-role and moves; for "systole apply"',
  ],
] as const;
