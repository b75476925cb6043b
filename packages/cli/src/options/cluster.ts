/** Options of the commands in `tree/cluster.ts`. */

const directoryOption = [
  '--dir DIRECTORY',
  'directory of the configuration file and key (default: /etc/systole)',
] as const;

/** Options shared by `cluster init` and `cluster join`. */
const nodeOptions = [
  ['--address ADDRESS', 'IP address of this machine to use for cluster traffic (default: detected)'],
  ['--interface NAME', 'network interface to use instead of a fixed IP address'],
  ['--node NAME', 'name of this node (default: the short host name)'],
  [
    '--watchdog-device DEVICE',
    'watchdog of this machine (default: /dev/watchdog); softdog is loaded if it does not exist',
  ],
  directoryOption,
] as const;

export const initOptions = [
  ['--name CLUSTER', 'name of the cluster (required)'],
  [
    '--watchdog',
    'like --start, and fence with a watchdog, which lets Systole RESET a machine that hangs or loses quorum',
  ],
  ['--start', 'start the cluster now and at boot, and print a token with which other machines add themselves'],
  ...nodeOptions,
  ['--nodes A,B,…', 'names of all nodes, so that their votes count toward quorum from the first start'],
  ['--two-node', 'allow one of two nodes to keep quorum; requires --nodes with two names, and fencing'],
  [
    '--multicast GROUP',
    'multicast group for cluster traffic (default: 239.255.77.1; unicast with --start or --watchdog)',
  ],
  ['--peers A,B,…', 'use unicast instead of multicast; list the IP addresses of all nodes'],
  ['--port N', 'UDP port for cluster traffic, and TCP port for joining machines (default: 5405)'],
  ['--corosync', 'send cluster traffic through Corosync, using the addresses in corosync.conf'],
  [
    '--fencing-grace DURATION',
    'how long a lost node has to return before it is fenced (default: chosen for the platform on virtual ' +
      'machines, otherwise 3250ms)',
  ],
] as const;

export const joinOptions = [
  ['--token-file FILE', 'read the token from a file; - as FILE or TOKEN is standard input'],
  ['--trust-fence-devices', "confirm that the existing fence devices for the node's name control this machine"],
  ...nodeOptions,
] as const;

export const tokenOptions = [
  ['--single-use', 'the default: the token works once'],
  ['--expires DURATION', 'lifetime of the token (default: 15m; at most 24h)'],
  ['--port N', 'TCP port to listen on (default: 5405)'],
  ['--revoke', 'revoke the invitations and unused single-use tokens of this node'],
  directoryOption,
] as const;

export const inviteOptions = [
  ['--expires DURATION', 'lifetime of the token (default and maximum: 24h)'],
  ['--port N', 'TCP port to listen on (default: 5405)'],
] as const;

export const startOptions = [
  ['--all', 'also wait until all other nodes are online; they must be started on their own machines'],
] as const;

export const stopOptions = [
  ['--all', 'stop all resources and the daemons on all nodes, without moving anything'],
] as const;

export const rotateKeyOptions = [
  ['--without NODE,…', 'exclude offline nodes; copy the key file to them manually before starting them', 'repeatable'],
] as const;
