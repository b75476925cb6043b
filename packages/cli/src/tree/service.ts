/** The `service` level: makes a unit, a command or a Compose project highly available, without the configuration language. */
import { any, type Level, one, optional } from '../interpreter/command-tree.ts';
import { logOptions } from '../options/resource-logs.ts';
import { reloadOptions } from '../options/service-reload.ts';
import {
  addOptions,
  deployOptions,
  serviceBackupOptions,
  serviceRestoreOptions,
  setOptions,
  verifyOptions,
} from '../options/service.ts';

const change = () => import('../commands/service/change.ts');
const operate = () => import('../commands/service/operate.ts');

export const service: Level = {
  word: 'service',
  summary: 'make a systemd unit, a command or a Compose project highly available, and deploy it',
  children: [
    {
      word: 'add',
      summary: 'turn a systemd unit, a command or a Compose project into a highly available service',
      safety: { simulatedAs: 'import' },
      needsCluster: true,
      usage: [
        'NAME {--unit UNIT | --command COMMAND | --compose DIRECTORY} [--ip IP[/PREFIX]] [--check CHECK] [OPTION …]',
      ],
      details:
        'Checks all nodes, describes what it will do, and waits until the service answers. The unit is ' +
        'disabled and its running copies are stopped first, so that only the cluster starts it. If the service does not ' +
        'start, or you press Ctrl-C, everything is rolled back. If the command or its node dies, the cluster continues. ' +
        'Repeating the command with the same options changes nothing.\n\n' +
        'Several units and commands start in the given order, and the health check runs when the last one has started. ' +
        'Several addresses stay on the same node.\n\n' +
        'The service runs on one node at a time, which requires fencing. With --stateless, it needs no fencing, and fails ' +
        'over without a warm-up. With --force, a failed check of the nodes is only a warning.\n\n' +
        'Unless it is stateless, you must say where it keeps its data: --data, --local-data, --shared-data or --no-data. On a ' +
        'terminal, the command asks. With --data and --disk, DRBD replicates its directories between two nodes. The existing data is copied and verified, ' +
        'and the original directories are kept. A disk that is in use or has a signature is never overwritten.',
      options: addOptions,
      examples: [
        'systole service add web --unit nginx --ip 10.0.0.100 --check http://localhost/ --stateless',
        'systole service add worker --command "/opt/shop/worker --queue mail" --user shop --no-data',
        'systole service add wiki --unit wiki --ip 10.0.0.100 --data /var/lib/wiki --disk /dev/vdb',
        'systole service add backup --command /usr/local/bin/dump-db --schedule 03:00 --with db --shared-data',
        'systole service add blog --unit php8.2-fpm --unit nginx --ip 10.0.0.100 --ip fd00::100 --needs db --stateless',
      ],
      arguments: [one('NAME', 'text'), any('OPTION', 'text')],
      isRaw: true,
      run: async (context, args) => (await change()).add(context, args),
    },
    {
      word: 'show',
      summary: 'show the settings of a service',
      safety: 'read-only',
      details:
        'Prints the options that the service has, its defaults, and any manual edits of its resources. Secrets are masked.',
      arguments: [one('NAME', 'resource')],
      run: async (context, [name = '']) => (await import('../commands/service/show.ts')).show(context, name),
    },
    {
      word: 'set',
      summary: 'change the settings of a service, and roll back if it then fails',
      safety: { simulatedAs: 'import' },
      needsCluster: true,
      usage: ['NAME [OPTION …] [--unset OPTION[=VALUE] …]'],
      details:
        'Takes the options of "service add", runs the same checks, and changes only the settings that you name. The values of ' +
        '--unit, --command, --ip and --needs replace the current ones, so repeat those that you want to keep. --env and ' +
        '--setting change only the named value.\n\n' +
        'If the change requires a restart, a stateless service is restarted one node at a time, as by "service deploy". It ' +
        'gets a new address before it loses the old one. If the service fails or can no longer be reached from other nodes, ' +
        'the previous settings are restored.',
      options: setOptions,
      examples: [
        'systole service set web --check http://localhost/health',
        'systole service set web --ip 10.0.0.100 --ip fd00::100',
        'systole service set wiki --data /var/lib/wiki --disk n1=/dev/vdb --disk n2=/dev/vg0/wiki',
        'systole service set worker --env QUEUE=mail --unset needs=db',
      ],
      arguments: [one('NAME', 'resource'), any('OPTION', 'text')],
      isRaw: true,
      run: async (context, args) => (await change()).set(context, args),
    },
    {
      word: 'start',
      summary: 'start a service that was stopped',
      safety: { simulatedAs: 'start' },
      examples: ['systole --wait service start web'],
      arguments: [one('NAME', 'resource')],
      run: async (context, args) => (await operate()).start(context, args),
    },
    {
      word: 'stop',
      summary: 'stop a service on all nodes and release its addresses, until you start it again',
      safety: { simulatedAs: 'stop' },
      examples: ['systole --wait service stop web'],
      arguments: [one('NAME', 'resource')],
      run: async (context, args) => (await operate()).stop(context, args),
    },
    {
      word: 'restart',
      summary: 'restart a service; one node at a time if it is stateless or a database',
      safety: { simulatedAs: 'begin' },
      needsCluster: true,
      details:
        'A stateless service is restarted on its standbys first, and then on the node that had its address. A database is ' +
        'restarted on its standbys first, and on its former primary after one switchover. The command stops at the first ' +
        'instance that fails. If a database has no standby that can take over, it requires --force.\n\n' +
        'Any other service is stopped and started, and is unavailable until its health check passes.',
      examples: ['systole service restart db'],
      arguments: [one('NAME', 'resource')],
      run: async (context, args) => (await operate()).restart(context, args),
    },
    {
      word: 'run',
      summary: 'run a job now, and wait for its result',
      safety: 'harmless',
      needsCluster: true,
      details:
        'The run begins on the node that has the job, unless another run is in progress. The schedule is not changed. The ' +
        'command prints the end of the output, and fails if the run fails.',
      examples: ['systole service run sales'],
      arguments: [one('NAME', 'resource')],
      run: async (context, args) => (await change()).run(context, args),
    },
    {
      word: 'move',
      summary: 'move a service to a node, or away from its current node',
      safety: { simulatedAs: 'begin' },
      details:
        'For a stateless service, its address moves. For a database, this is a switchover. With DURATION (30min), the ' +
        'service is pinned for that long. With "keep", it is pinned until you run "service clear".',
      examples: ['systole service move web n2'],
      arguments: [one('NAME', 'resource'), optional('NODE', 'node'), optional('DURATION|keep', ['keep'])],
      run: async (context, args) => (await operate()).move(context, args),
    },
    {
      word: 'clear',
      aliases: ['unmove'],
      summary: 'undo a move that pins a service to a node, or keeps it off one',
      safety: { simulatedAs: 'clear' },
      arguments: [one('NAME', 'resource'), optional('NODE', 'node')],
      run: async (context, args) => (await operate()).clear(context, args),
    },
    {
      word: 'cleanup',
      summary: 'clear the failures of a service, or of everything, so that it can run again',
      safety: { simulatedAs: 'cleanUp' },
      arguments: [optional('NAME', 'resource'), optional('NODE', 'node')],
      run: async (context, args) => (await operate()).cleanUp(context, args),
    },
    {
      word: 'refresh',
      summary: 'check again where a service is running and installed, and clear its failures',
      safety: { simulatedAs: 'refresh' },
      arguments: [one('NAME', 'resource'), optional('NODE', 'node')],
      run: async (context, args) => (await operate()).refresh(context, args),
    },
    {
      word: 'explain',
      summary: 'explain why a service runs where it does, or why it does not run',
      safety: 'read-only',
      arguments: [one('NAME', 'resource'), optional('NODE', 'node')],
      run: async (context, args) => (await import('../commands/explain.ts')).explain(context, args),
    },
    {
      word: 'deploy',
      summary: 'install a release node by node, or restart a service with one; without an outage if it is stateless',
      safety: { simulatedAs: 'begin' },
      needsCluster: true,
      usage: [
        'NAME … --run COMMAND --undo COMMAND [--once COMMAND] [--once-checked] [--test CHECK] [--min-uptime DURATION]',
        'NAME [--node NODE] [--min-uptime DURATION]',
      ],
      details:
        'With --run, each node in turn installs the release, restarts its instance and tests it, beginning with the nodes that ' +
        'serve no clients. If a step fails, --undo runs on every node that was changed. A node that was offline, or is added ' +
        'later, runs --run before it starts the service. The commands run as root.\n\n' +
        'Several services get the release together: each node runs --run once, and restarts its instances of all of them. ' +
        '--once runs on one node only, and is neither undone nor repeated by a node that catches up. ' +
        'If it is interrupted, the next deploy with --run requires --once-checked.\n\n' +
        'Without --run, install the release on the nodes first, without restarting it. That retires the stored commands. ' +
        'A stateless service is restarted on one node at a ' +
        'time: first on the standbys, and then, after the address has moved, on the active node. The command stops at the ' +
        'first instance that fails its health check or cannot be reached from another node, and the others keep running the ' +
        'previous release. Established connections break when the address moves.\n\n' +
        'Any other service is stopped and started, and is unavailable until its health check passes.',
      options: deployOptions,
      examples: [
        'systole service deploy shop --run "shop-install 2.4" --undo "shop-install 2.3" --test http://localhost/cart',
        'systole service deploy shop worker --once "shop migrate" --run "shop-install 2.4" --undo "shop-install 2.3"',
        'systole service deploy web',
      ],
      arguments: [one('NAME', 'resource'), any('OPTION', 'text')],
      isRaw: true,
      run: async (context, args) => (await change()).deploy(context, args),
    },
    {
      word: 'publish',
      summary: "copy a service's files from this node to all others, and reload or restart it node by node",
      safety: { simulatedAs: 'begin' },
      needsCluster: true,
      details:
        'Publishes the paths of --files, or only the given ones among them, with their owners, modes and links. Each node in turn ' +
        'installs them, runs the standby check, and reloads the service. It restarts the service instead if that cannot reload, if nothing ' +
        'would confirm the reload, or if a unit or environment file has changed. If a step fails, every node returns to the previous version, and this node keeps ' +
        'a copy of the rejected files. A node that was offline, or is added later, installs them before it starts the service. ' +
        'Other services that list the same paths are published with it.\n\n' +
        'The command refuses to overwrite a file that was edited on another node, and to publish the loss of most files. ' +
        'With --force, it replaces all local edits, and keeps copies of them. It never publishes a file that a program is writing.',
      examples: ['systole service publish web', 'systole service publish web /etc/letsencrypt'],
      arguments: [one('NAME', 'resource'), any('PATH', 'text')],
      run: async (context, args) => (await change()).publish(context, args),
    },
    {
      word: 'rollback',
      summary: "return a service's published files to an earlier version on all nodes",
      safety: { simulatedAs: 'begin' },
      needsCluster: true,
      details:
        'Publishes the previous version again, or the given one, with the same checks as "service publish". The nodes keep ' +
        'the 10 versions before the current one, and --dry-run lists them. A second rollback undoes the first.\n\n' +
        'To return to an earlier release, deploy it.',
      examples: ['systole service rollback web', 'systole --dry-run service rollback web'],
      arguments: [one('NAME', 'resource'), optional('VERSION', 'text')],
      run: async (context, args) => (await change()).rollback(context, args),
    },
    {
      word: 'reload',
      summary: "reload a service's configuration files and certificates gracefully, one node at a time",
      safety: 'harmless',
      needsCluster: true,
      usage: ['NAME [--node NODE]'],
      details:
        'For files that another tool distributes; otherwise use "service publish". The command runs the configuration check (standby-check) on every node, and ' +
        'reloads nothing if it fails, unless you use --force. It then runs "systemctl reload" on the standbys, and on the ' +
        'active node last, and stops at the first instance that fails its health check or cannot be reached from another ' +
        'node. The address does not move.\n\n' +
        'If a unit has no reload command, use "service restart".',
      options: reloadOptions,
      examples: ['systole service reload web'],
      arguments: [one('NAME', 'resource'), any('OPTION', 'text')],
      isRaw: true,
      run: async (context, args) => (await import('../commands/service/reload.ts')).reload(context, args),
    },
    {
      word: 'verify',
      summary: "compare the two copies of a service's replicated volume",
      safety: 'harmless',
      needsCluster: true,
      usage: ['NAME [--source NODE]'],
      details:
        'The service keeps running. Both disks are read completely, and only checksums cross the network. If blocks differ, ' +
        'each node keeps its version of them, and the command names their files and fails. With --source, it then copies them ' +
        'from that node, which must be running the service, and compares them again. The comparison also runs by itself once a ' +
        'week, at a lower speed.',
      options: verifyOptions,
      examples: ['systole service verify wiki', 'systole service verify wiki --source n2'],
      arguments: [one('NAME', 'resource'), any('OPTION', 'text')],
      isRaw: true,
      run: async (context, args) => (await import('../commands/service/volume-verify.ts')).verify(context, args),
    },
    {
      word: 'replace-disk',
      summary: "replace a failed or small disk of a service's replicated volume",
      safety: { simulatedAs: 'import' },
      needsCluster: true,
      details:
        'The new disk must be unused, and the other copy must be current. If the service runs on that node, it moves to the ' +
        'other one first. The new copy is synchronized in the background. The old disk is not erased.',
      examples: ['systole service replace-disk wiki n2 /dev/vdc'],
      arguments: [one('NAME', 'resource'), one('NODE', 'node'), one('DEVICE', 'text')],
      run: async (context, args) => (await change()).replaceDisk(context, args),
    },
    {
      word: 'replace-node',
      summary: "move one copy of a service's replicated volume to another node",
      safety: { simulatedAs: 'import' },
      needsCluster: true,
      details:
        'The old node may be offline or already removed. The new node must be a member, with the service and DRBD installed, and ' +
        'an unused disk. The new copy is synchronized in the background. The old disk is not erased.',
      examples: ['systole service replace-node wiki n2 n3 /dev/vdb'],
      arguments: [one('NAME', 'resource'), one('OLD-NODE', 'node'), one('NEW-NODE', 'node'), one('DEVICE', 'text')],
      run: async (context, args) => (await change()).replaceNode(context, args),
    },
    {
      word: 'promote',
      summary: 'start a database or a replicated volume on an outdated copy, and lose the newer data',
      safety: { simulatedAs: 'import' },
      needsCluster: true,
      details:
        'Use it only if the node or the disk with the current data is lost permanently, or to start a stopped database from a restored ' +
        'backup. The command states what will be lost, and asks for confirmation; without a terminal, it requires --force. If the ' +
        'other node returns, a database keeps its old data, and a volume overwrites it.',
      examples: ['systole service promote wiki n2'],
      arguments: [one('NAME', 'resource'), one('NODE', 'node')],
      run: async (context, [name = '', node = '']) =>
        (await import('../commands/service/recovery.ts')).promote(context, name, node),
    },
    {
      word: 'rejoin',
      summary: "replace the data of a database's standby with a new copy of the primary's",
      safety: { simulatedAs: 'import' },
      needsCluster: true,
      details:
        'Use it for a standby whose data is damaged, or that waits for your decision. After an ordinary failover, a node rejoins ' +
        'without it. The old data is kept beside the new copy until you delete it; "systole status" shows where. The command asks ' +
        'for confirmation; without a terminal, it requires --force.',
      examples: ['systole service rejoin db n1'],
      arguments: [one('NAME', 'resource'), one('NODE', 'node')],
      run: async (context, [name = '', node = '']) =>
        (await import('../commands/service/recovery.ts')).rejoin(context, name, node),
    },
    {
      word: 'rotate-password',
      summary: 'give a PostgreSQL, MariaDB or Redis database a new replication password',
      safety: 'harmless',
      needsCluster: true,
      details:
        'Neither clients nor replication are interrupted. A node that is down gets the password before it starts its server. ' +
        'The passwords of the applications stay as they are.',
      examples: ['systole service rotate-password db'],
      arguments: [one('NAME', 'resource')],
      run: async (context, args) => (await change()).rotatePassword(context, args),
    },
    {
      word: 'backup',
      summary: "take a full backup of a service's data now, and wait for it",
      safety: 'harmless',
      needsCluster: true,
      usage: ['NAME [--test]'],
      details:
        'The service needs the option --backup. The cluster also takes a full backup every day, and tests a restore every week.',
      options: serviceBackupOptions,
      examples: ['systole service backup db', 'systole service backup db --test'],
      arguments: [one('NAME', 'resource'), any('OPTION', 'text')],
      isRaw: true,
      run: async (context, args) => (await import('../commands/service/backups.ts')).backup(context, args),
    },
    {
      word: 'restore',
      summary: "restore a service's data from its backups, as a copy or in place of the present data",
      safety: 'override',
      needsCluster: true,
      usage: ['NAME [--at TIME] [--replace]', 'NAME --discard'],
      details:
        'A copy is restored on this node, which requires root. Its database server has only a Unix socket. --replace keeps the present ' +
        'data, restarts the service and those that need it, and rebuilds the standbys. It asks for confirmation; without a terminal, it requires --force.',
      options: serviceRestoreOptions,
      examples: [
        "systole service restore db --at '2027-03-01 13:59'",
        "systole service restore db --at '2027-03-01 13:59' --replace",
      ],
      arguments: [one('NAME', 'resource'), any('OPTION', 'text')],
      isRaw: true,
      run: async (context, args) => (await import('../commands/service/backups.ts')).restore(context, args),
    },
    {
      word: 'abandon-data',
      summary: 'give up the local data of a service, and run it on another node with the files there',
      safety: { simulatedAs: 'import' },
      needsCluster: true,
      details:
        'Use it if the node with the data is lost permanently, or after you have stopped the service and copied its data. The ' +
        'command asks for confirmation; without a terminal, it requires --force. It deletes no files. The service stays on the ' +
        'new node when the old one returns.',
      examples: ['systole service abandon-data wiki n2'],
      arguments: [one('NAME', 'resource'), one('NODE', 'node')],
      run: async (context, [name = '', node = '']) =>
        (await import('../commands/service/abandon-data.ts')).abandonData(context, name, node),
    },
    {
      word: 'list',
      summary: 'list the services with their addresses, nodes, kind of failover and storage',
      safety: 'read-only',
      arguments: [],
      run: async (context) => (await import('../commands/service/list.ts')).list(context),
    },
    {
      word: 'logs',
      summary: 'show the recent output of a service on all nodes',
      safety: 'read-only',
      options: logOptions,
      arguments: [one('NAME', 'resource'), optional('NODE', 'node')],
      isRaw: true,
      run: async (context, args) => (await import('../commands/resource/logs.ts')).showLogs(context, args),
    },
    {
      word: 'remove',
      aliases: ['delete'],
      summary: 'stop a service, and delete it and its address from the cluster',
      safety: { simulatedAs: 'import' },
      needsCluster: true,
      details:
        'The software stays installed and stopped. Replicated data is copied back to its directories on the node that has the ' +
        'newest copy, and also stays on the disks. On a terminal, the command asks for confirmation.',
      arguments: [one('NAME', 'resource')],
      run: async (context, args) => (await change()).remove(context, args),
    },
  ],
};
