/** Options of `redis setup` and `mariadb setup`. */

const common = [
  ['--ip IP[/PREFIX]', 'floating IP address of the primary; required for a new database'],
  ['--nic INTERFACE', 'network interface of that address (default: the one on its network)'],
  ['--data-from NODE', 'the first primary, whose data is kept (default: the only node whose server has data)'],
  [
    '--standby NODE',
    'a node with a copy; list all of them (default: the present ones, or at first every other node that has the server installed)',
    'repeatable',
  ],
  ['--name NAME', 'name of the service (default: the first word of the command)'],
] as const;

export const redisSetupOptions = [
  ...common,
  [
    '--server-config FILE',
    "the server's configuration file (default: /etc/redis/redis.conf or /etc/valkey/valkey.conf)",
  ],
  ['--no-tls', 'do not encrypt replication'],
] as const;

export const mariadbSetupOptions = [
  ...common,
  ['--strict', 'never commit without a standby: while none is available, commits wait'],
] as const;

export const databaseSetupOptions = { redis: redisSetupOptions, mariadb: mariadbSetupOptions } as const;
