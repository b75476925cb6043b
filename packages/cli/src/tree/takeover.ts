/** The `takeover` level. */
import { type Level, many, optional } from '../interpreter/command-tree.ts';
import { keepalivedOptions } from '../options/takeover.ts';

const switchCommands = () => import('../commands/takeover/switch.ts');

export const takeover: Level = {
  word: 'takeover',
  summary: 'migrate a running Pacemaker cluster or keepalived pair to Systole without stopping its services',
  children: [
    {
      word: 'check',
      answers: true,
      summary: 'report unsupported features and differences in behaviour; changes nothing',
      safety: 'read-only',
      details:
        'Without FILE, queries Pacemaker on this machine. With FILE, reads a CIB exported by cibadmin and can run ' +
        'on any machine.\n\n' +
        'If crm_simulate is installed, compares the decisions of both policy engines for the current state, for node ' +
        'failures and for standby.\n\n' +
        'Exits with status 1 if any functionality would be lost.',
      arguments: [optional('FILE', 'file')],
      run: async (context, args) => (await import('../commands/takeover/check.ts')).check(context, args),
    },
    {
      word: 'begin',
      needsCluster: true,
      summary: 'form the Systole cluster alongside Pacemaker, which keeps managing the services',
      safety: 'takeover',
      details:
        'On the first node, reads corosync.conf, starts the daemon and prints a token. ' +
        'Root on the other nodes exchanges it for the cluster key over TLS, on TCP port 5415. With - as TOKEN, the command prompts for it or reads standard input. Use --dry-run to preview the configuration file.',
      arguments: [optional('TOKEN', 'text')],
      run: async (context, args) => (await import('../commands/takeover/begin.ts')).begin(context, args),
    },
    {
      word: 'watch',
      needsCluster: true,
      answers: true,
      summary: 'compare both policy engines after every change and report new differences; changes nothing',
      safety: 'read-only',
      details: 'Runs for DURATION (for example 1h), or until you press Ctrl-C.',
      arguments: [optional('DURATION', 'text')],
      run: async (context, args) => (await import('../commands/takeover/watch.ts')).watch(context, args),
    },
    {
      word: 'switch',
      needsCluster: true,
      summary: 'stop Pacemaker on all nodes and adopt the running services in maintenance mode',
      safety: 'takeover',
      details:
        'If the switch is interrupted, run it again to resume. If a step fails, Pacemaker is restarted. Use ' +
        '--dry-run to list the commands that would run on each node.',
      arguments: [],
      run: async (context) => (await switchCommands()).switchManagers(context),
    },
    {
      word: 'finish',
      needsCluster: true,
      summary: 'leave maintenance mode; asks for confirmation if any action other than a monitor would run',
      safety: 'takeover',
      arguments: [],
      run: async (context) => (await switchCommands()).finish(context),
    },
    {
      word: 'keepalived',
      needsCluster: true,
      summary: 'replace keepalived on all nodes without dropping its addresses',
      safety: 'takeover',
      details:
        'FILE is the output of systole import keepalived. The command loads it and rehearses: it compares the addresses, ' +
        "routes, rules, IPVS table and check results that Systole would have with keepalived's, and refuses if they differ, " +
        'unless --force is given. It then stops keepalived without letting it remove anything, and adopts the addresses and ' +
        'IPVS rules. If an address or a real server is lost shortly afterwards, it rolls back to keepalived.\n\n' +
        'If the command is interrupted, run it again to resume. With --dry-run, it only checks FILE and lists the steps.\n\n' +
        'Example: systole takeover keepalived pair.crm',
      arguments: [many('FILE', 'file')],
      options: keepalivedOptions,
      run: async (context, args) => (await import('../commands/takeover/keepalived.ts')).takeOver(context, args),
    },
    {
      word: 'back',
      needsCluster: true,
      summary: 'roll back to Pacemaker or keepalived; possible until you run takeover forget',
      safety: 'takeover',
      arguments: [],
      run: async (context) => (await switchCommands()).back(context),
    },
    {
      word: 'forget',
      needsCluster: true,
      summary: 'delete the rollback data and list the packages that can be uninstalled',
      safety: 'takeover',
      arguments: [],
      run: async (context) => (await switchCommands()).forget(context),
    },
  ],
};
