/** The index of `systole help` and of the command reference: one command for each task. Both list the other commands only by their level. */

export interface TaskGroup {
  readonly title: string;
  /** Paths in the command tree, whose summaries describe them. */
  readonly commands: readonly string[];
}

const group = (title: string, commands: string): TaskGroup => ({ title, commands: commands.split(', ') });

export const taskGroups: readonly TaskGroup[] = [
  group('Build the cluster', 'cluster init, cluster invite, cluster join, cluster replace, cluster remove'),
  group('Define services', 'service add, service set, service show, service list, service remove, apply, diff, export'),
  group(
    'Operate services',
    'service start, service stop, service restart, service move, service clear, service cleanup, service reload, ' +
      'service deploy, service publish, service rollback, service run',
  ),
  group(
    'Keep data',
    'postgresql setup, mariadb setup, redis setup, service promote, service rejoin, service verify, service replace-disk, ' +
      'service replace-node, service rotate-password, service backup, service restore, backup-key, backup, restore',
  ),
  group(
    'See what is happening',
    'status, resilience, service explain, service logs, history events, history diff, availability, report',
  ),
  group('Maintain nodes', 'node standby, node online, node reboot, cluster stop, cluster start, key rotate'),
  group('Recover', 'history revert, cluster cancel, stonith prove, node fence, node clearstate, quorum force'),
  group('Monitor', 'console enable, console link, metrics enable, alert test'),
  group('Migrate', 'takeover check, takeover keepalived'),
];

/** The top-level commands in the vocabulary of crmsh and Pacemaker. */
export const pacemakerCommands: TaskGroup = group(
  'Commands of crmsh and Pacemaker',
  'resource, configure, cib, ra, maintenance, verify, explain, simulate, rule, script, site, options',
);

const indexed: ReadonlySet<string> = new Set([...taskGroups, pacemakerCommands].flatMap(({ commands }) => commands));

/** Of these top-level words, those that lead to commands outside the index. */
export const furtherWords = (words: readonly string[]): readonly string[] => words.filter((word) => !indexed.has(word));
