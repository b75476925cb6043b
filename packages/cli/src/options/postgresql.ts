/** Options of the `postgresql` level. */

const clusterOption = [
  '--cluster VERSION/NAME',
  "Debian's database cluster, such as 15/main (default: the only one)",
] as const;

export const postgresqlOptions = [clusterOption] as const;

export const postgresqlSetupOptions = [
  ['--ip IP[/PREFIX]', 'floating IP address of the primary; required on the first node'],
  ['--nic INTERFACE', 'network interface of that address (default: the one on its network)'],
  ['--standby NODE', 'the second node (default: the only other node)'],
  ['--name NAME', 'name the resources NAME, NAME-server and NAME-ip (default: database, pgsql and address)'],
  clusterOption,
] as const;
