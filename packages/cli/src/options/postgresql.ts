/** Options of the `postgresql` level. */

export const postgresqlOptions = [
  ['--cluster VERSION/NAME', "Debian's database cluster, such as 15/main (default: the only one)"],
] as const;
