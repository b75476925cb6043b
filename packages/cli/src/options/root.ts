/** Options of the commands in `tree/root.ts`. */

export const statusOptions = [['--watch', 'refresh the output continuously until interrupted']] as const;

export const restoreOptions = [
  ['--key FILE', 'for a location: the file of "backup-key" (default: that of this node)'],
  ['--node NAME', 'the node that this machine becomes (default: the short host name)'],
  ['--address ADDRESS', "this machine's address on each link, separated by commas (default: detected)"],
  ['--peers A,B,…', 'the new addresses of all nodes on a unicast link; repeat it for each such link', 'repeatable'],
  ['--test', 'set up a separate test cluster, which has its own name and key, and starts no resources'],
  ['--prune', 'remove the services that the backup omits; their data is kept'],
  ['--dir DIRECTORY', 'directory of the configuration file and key (default: /etc/systole)'],
] as const;

export const simulateOptions = [
  [
    '--xml FILE',
    'read a CIB (Pacemaker XML or Systole JSON) or an input saved by "history transition save"; - is standard ' +
      'input',
  ],
  ['--live', 'use the current state of the cluster'],
  [
    '--transition TRANSITION',
    'use the input of a past transition: a number, an ID, last, or --transition=-1 for the one before',
  ],
  ['--batch', 'read one JSON object {"name","xml","at"} per line and print one JSON result per line'],
  ['--at TIME', 'simulate at this time (ISO 8601; default: the time in the file, or now)'],
  ['--format text|json', 'output format'],
  ['--scores', 'show placement scores'],
  ['--utilization', 'show the remaining capacity of each node'],
  ['--node-up NODE', 'bring a node online', 'repeatable'],
  ['--node-down NODE', 'shut a node down gracefully', 'repeatable'],
  ['--node-fail NODE', 'make a node fail', 'repeatable'],
  ['--op-inject RESULT', 'record an operation result before scheduling', 'repeatable'],
  ['--op-fail RESULT', 'make an action of the transition fail', 'repeatable'],
  ['--quorum yes|no', 'set whether the cluster has quorum'],
  ['--watchdog yes|no', 'set whether the nodes have a watchdog'],
  ['--ticket-grant ID', 'grant a ticket', 'repeatable'],
  ['--ticket-revoke ID', 'revoke a ticket', 'repeatable'],
  ['--ticket-standby ID', 'put a ticket in standby', 'repeatable'],
  ['--ticket-activate ID', 'take a ticket out of standby', 'repeatable'],
  ['--set-utilization SETTING', 'set the utilization of a node or primitive, as NAME:ATTRIBUTE=AMOUNT', 'repeatable'],
  ['--save-graph FILE', 'save the transition as JSON, or for Graphviz if FILE ends in .dot'],
  ['--save-input FILE', 'save the CIB with the injected changes as XML'],
  ['--save-output FILE', 'save the resulting CIB as XML'],
] as const;

export const explainOptions = [
  ['--node NODE', "explain the resource's placement on this node only"],
  ['--xml FILE', 'use a CIB file or a saved policy engine input instead of the live cluster'],
  ['--transition TRANSITION', 'use the input of a past transition: a number, an ID or last'],
  ['--at TIME', 'evaluate time-based rules at this time (ISO 8601)'],
] as const;

export const ruleOptions = [['--at TIME', 'evaluate at this time instead of now (ISO 8601)']] as const;

export const availabilityOptions = [
  ['--since DURATION', 'report on the last DURATION, for example 30d'],
  ['--month YYYY-MM', 'report on one calendar month'],
  ['--target PERCENT', 'exit with status 1 if a resource is below this availability, for example 99.99'],
] as const;

export const applyOptions = [
  ['--prune', 'remove the services that the file omits, without asking; their data is kept'],
] as const;

export const backupKeyOptions = [
  [
    '--s3-credentials FILE',
    'the login for S3, with aws_access_key_id, aws_secret_access_key, and optionally region and endpoint_url',
  ],
] as const;
