/** Options of the `service` commands. */

export const addOptions = [
  ['--unit UNIT', 'a systemd unit, such as nginx or report.timer; may be repeated', 'repeatable'],
  ['--command COMMAND', 'a shell command line that stays in the foreground; may be repeated', 'repeatable'],
  ['--compose DIRECTORY', 'the directory of a Docker or Podman Compose project'],
  ['--ip IP[/PREFIX]', 'a floating IP address that clients connect to; may be repeated', 'repeatable'],
  ['--nic INTERFACE', 'its network interface (default: the one on the matching network)'],
  [
    '--check CHECK',
    'the health check: a URL such as http://localhost:8080/health or tcp://localhost:5432, or a command',
  ],
  [
    '--stateless',
    'declare that a second copy does no harm: the service runs on every node, and only the address moves',
  ],
  ['--data DIRECTORY', 'a directory or Compose volume to replicate between two nodes; may be repeated', 'repeatable'],
  [
    '--disk [NODE=]DEVICE',
    'an unused block device for that data; specify it once, or once for each of the two nodes',
    'repeatable',
  ],
  ['--data-from NODE', 'the node that has the data for --data or --local-data, if several nodes have some'],
  ['--encrypt', 'encrypt the replication of the volume with IPsec (the default for a new volume)'],
  ['--no-encrypt', 'declare that the network is trusted, so that replication need not be encrypted'],
  ['--strict', 'never write to the volume without its second copy: while that is unavailable, writes wait'],
  ['--no-strict', 'continue with one copy if the other is lost (the default)'],
  [
    '--fast-failover DELAY',
    'with a replicated volume: kill the service on a node that is paused or cut off for this long (at least 500ms), and fail over without waiting for fencing',
  ],
  ['--local-data', "its data stays on one node's disk: the service runs only there, and waits if that node is down"],
  ['--shared-data', 'its data is on storage that every node reaches, such as NFS'],
  ['--no-data', 'it needs none of its local files after a failover'],
  ['--needs SERVICE', 'another service that must be running before this one starts; may be repeated', 'repeatable'],
  ['--check-timeout DURATION', 'time allowed for each attempt of the health check (default: 5s)'],
  [
    '--start-timeout DURATION',
    "time allowed for a start, including the warm-up (default: the unit's, between 90s and 15min)",
  ],
  [
    '--stop-timeout DURATION',
    "time allowed for a graceful shutdown (default: the unit's, between 90s and 15min; 10s for a command)",
  ],
  ['--standby-check COMMAND', 'a command that tests whether the service could start on a standby'],
  [
    '--standby-files PATHS',
    'files that must be the same on all nodes (default: its configuration in /etc; "" for none)',
  ],
  ['--user USER', 'the user that runs the command (default: root)'],
  ['--directory DIRECTORY', "the command's working directory"],
  ['--env NAME=VALUE', 'a variable for the command; may be repeated', 'repeatable'],
  ['--env-file FILE', 'a file on each node with variables for the command; use it for secrets'],
  ['--forking', 'the command starts a daemon and exits'],
  ['--engine docker|podman', 'the engine of the Compose project (default: docker if it is installed)'],
] as const;

export const setOptions = [
  ...addOptions,
  ['--grow', 'grow the replicated volume, after you have enlarged its disks on both nodes'],
  [
    '--unset OPTION[=VALUE]',
    'remove a setting, such as check, or one of its values, such as ip=10.0.0.100 or env=PORT; may be repeated',
    'repeatable',
  ],
] as const;

export const deployOptions = [
  ['--node NODE', 'restart only the instance on this node'],
  [
    '--min-uptime DURATION',
    'how long a restarted instance must stay healthy before the next one is restarted (default: 5s, or the monitor interval plus 3s)',
  ],
] as const;

export const verifyOptions = [
  ['--source NODE', 'the node whose copy is correct: if the copies differ, repair the other one'],
] as const;
