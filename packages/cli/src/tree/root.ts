/**
 * The root of the command tree; each level has its own file in `tree/`. One-shot commands, scripts, the interactive
 * shell, help and completion all use this tree. A command's implementation is imported only when the command runs.
 */
import { maintenance, ra } from './agents.ts';
import { alert } from './alerts.ts';
import { cib } from './cib.ts';
import { cluster, key, net, quorum } from './cluster.ts';
import { configure } from './configure.ts';
import { UsageError } from '../shell/failure.ts';
import { any, type Command, isOffered, type Level, nameOf, one, optional } from '../interpreter/command-tree.ts';
import { fence } from './fencing.ts';
import { history } from './history.ts';
import { importLevel } from './import.ts';
import { metrics, webConsole } from './network.ts';
import { node } from './node.ts';
import { mariadb, redis } from './databases.ts';
import { postgresql } from './postgresql.ts';
import { remote } from './remote.ts';
import { resource } from './resource.ts';
import { sbd } from './sbd.ts';
import { service } from './service.ts';
import { site } from './site.ts';
import { optionsLevel, scripts } from './settings.ts';
import { takeover } from './takeover.ts';
import {
  applyOptions,
  backupKeyOptions,
  availabilityOptions,
  explainOptions,
  restoreOptions,
  ruleOptions,
  simulateOptions,
  statusOptions,
} from '../options/root.ts';

/** Navigation commands. `interpreter/script.ts` implements them; they are listed here for help. */
const navigation: Readonly<Record<'cd' | 'up' | 'pwd' | 'quit', Omit<Command, 'word' | 'safety' | 'run'>>> = {
  cd: { summary: 'enter a level; cd .. leaves it', arguments: [optional('LEVEL', 'text')] },
  up: { aliases: ['back', 'end'], summary: 'leave the current level', arguments: [] },
  pwd: { summary: 'print the current level', arguments: [] },
  quit: { aliases: ['bye', 'exit'], summary: 'exit the shell; prompts if there are uncommitted edits', arguments: [] },
};

export const root: Level = {
  word: 'systole',
  summary: 'manage a high-availability cluster',
  children: [
    {
      word: 'status',
      summary: 'show what is wrong now and how to fix it, then the services and nodes',
      safety: 'read-only',
      usage: ['[VIEW …] [--watch]', 'wait [SECONDS]', 'query RESOURCE {is-state STATE | is-type KIND | get-nodes}'],
      details:
        '"status wait" returns when the cluster is idle. "status query" is for scripts: it exits with status 0 ' +
        'for yes and 1 for no. The views are:\n\n' +
        '  full        list every finding, inactive resources, fail counts and the operation history\n' +
        '  brief       show a short summary\n' +
        '  resources   also list the resources that services consist of, and the fence devices\n' +
        '  bynode      group resources by node\n' +
        '  inactive    include inactive resources\n' +
        '  ops         include the operation history\n' +
        '  failcounts  include fail counts\n' +
        '  simple      print one line for monitoring plugins; exit status 0 (OK), 1 (warning) or 2 (critical)\n' +
        '  xml, html   print XML or HTML',
      options: statusOptions,
      arguments: [
        any('VIEW', [
          'full',
          'brief',
          'resources',
          'bynode',
          'inactive',
          'ops',
          'failcounts',
          'simple',
          'xml',
          'wait',
          'query',
        ]),
      ],
      isRaw: true,
      run: async (context, args) => (await import('../commands/status.ts')).status(context, args),
    },
    {
      word: 'resilience',
      summary: 'show which single failures the cluster would survive',
      safety: 'read-only',
      details:
        'For the loss of each node, link, fence device and arbiter, shows whether quorum holds, whether the node can be ' +
        'fenced, and whether every running service can be recovered, with a fix for each weak point. Nothing is changed.',
      arguments: [],
      examples: ['systole resilience', 'systole --json resilience'],
      run: async (context) => (await import('../commands/resilience.ts')).resilience(context),
    },
    service,
    postgresql,
    mariadb,
    redis,
    cluster,
    node,
    remote,
    resource,
    configure,
    cib,
    ra,
    history,
    maintenance,
    quorum,
    sbd,
    net,
    fence,
    alert,
    webConsole,
    metrics,
    site,
    takeover,
    importLevel,
    optionsLevel,
    key,
    scripts,
    {
      word: 'apply',
      summary: 'make the services match a stack file, or the whole configuration match a file of statements',
      safety: { simulatedAs: 'import' },
      usage: ['FILE [--prune]'],
      details:
        'A stack file is YAML, with the options of "service add" for each service. All services are checked first, and then ' +
        'added or changed in the order of their needs, each with its own rollback. Hand-written resources are left alone.\n\n' +
        'A file in the configuration language is one atomic change, which deletes whatever the file omits; a resource needs --prune. Maintenance mode, standby, ' +
        'stopped resources and moves are left alone unless the file sets them, and what agents write even then.\n\n' +
        'FILE may be - for standard input. A second run changes nothing. On a terminal, the plan is shown and must be confirmed.',
      options: applyOptions,
      examples: ['systole apply stack.yaml', 'systole --wait apply cluster.crm'],
      arguments: [one('FILE', 'file')],
      isRaw: true,
      run: async (context, args) => (await import('../commands/apply.ts')).apply(context, args),
    },
    {
      word: 'diff',
      answers: true,
      summary: 'show what apply would change, and what the cluster would then do',
      safety: 'read-only',
      details: 'Exits with status 0 if the cluster matches FILE (- is standard input), and 8 if it differs.',
      examples: ['systole diff stack.yaml', 'systole --json diff cluster.crm'],
      arguments: [one('FILE', 'file')],
      run: async (context, args) => (await import('../commands/apply.ts')).diff(context, args),
    },
    {
      word: 'export',
      summary: 'print the services as a stack file, without secrets',
      safety: 'read-only',
      details:
        'Applying the file to this cluster changes nothing. Warnings name the secrets, and what the file cannot express.',
      examples: ['systole export >stack.yaml'],
      arguments: [],
      needsCluster: true,
      run: async (context) => (await import('../commands/stack/export.ts')).exportStack(context),
    },
    {
      word: 'backup',
      answers: true,
      summary: "save the configuration, and this node's settings, keys and secrets, to one file",
      safety: 'read-only',
      details:
        'The file contains the cluster key and passwords. It can restore every node of the cluster. If anything would be missing ' +
        'from it, the command fails and writes nothing, unless you use --force.',
      examples: ['systole backup /root/cluster.backup'],
      arguments: [one('FILE', 'file')],
      run: async (context, args) =>
        (await import('../commands/backup/backup.ts')).backup(context.withoutShadow(), args),
    },
    {
      word: 'backup-key',
      summary: "create the key of the services' backups, and write your copy of it",
      safety: 'bypasses-daemon',
      usage: ['FILE [--s3-credentials FILE]'],
      details:
        'Every member gets the key, as /etc/systole/backup.key. No backup can be restored without it, so keep FILE outside the cluster. ' +
        'If the cluster has a key, the command writes that one, and changes only the login for S3.',
      options: backupKeyOptions,
      examples: ['systole backup-key /root/backup.key --s3-credentials /root/s3'],
      arguments: [one('FILE', 'file'), any('OPTION', 'text')],
      isRaw: true,
      changesMachine: true,
      needsCluster: true,
      run: async (context, args) => (await import('../commands/backup/key.ts')).backupKey(context, args),
    },
    {
      word: 'restore',
      summary: 'restore a node or the configuration from a backup',
      safety: { simulatedAs: 'restore' },
      usage: [
        'FILE [--node NAME] [--address ADDRESS] [--peers A,B,…] [--dir DIRECTORY]',
        'FILE [--prune]',
        'LOCATION [--key FILE] [OPTION …]',
      ],
      details:
        'On a machine that is not a node yet, writes the settings, keys and secrets. On a running node, replaces the ' +
        'cluster configuration. A damaged or newer backup is refused before anything is written. ' +
        'From the backup location of services, a cluster without resources also gets their data.',
      options: restoreOptions,
      examples: ['systole restore /root/cluster.backup', 'systole restore s3://bucket/shop --key /root/backup.key'],
      arguments: [one('FILE', 'file'), any('OPTION', 'text')],
      isRaw: true,
      run: async (context, args) => (await import('../commands/backup/restore.ts')).restore(context, args),
    },
    {
      word: 'verify',
      answers: true,
      summary: 'check the live configuration or a file for errors and common pitfalls',
      safety: 'read-only',
      arguments: [optional('FILE', 'file')],
      run: async (context, args) => (await import('../commands/verify.ts')).verify(context, args),
    },
    {
      word: 'simulate',
      summary: 'show what the cluster would do, without changing anything',
      safety: 'read-only',
      usage: ['{--xml FILE | --live | --transition TRANSITION | --batch} [OPTION …]'],
      details: 'RESULT has the form RESOURCE_OPERATION_INTERVAL@NODE=EXITCODE.',
      options: simulateOptions,
      examples: ['systole simulate --live --node-fail n1'],
      arguments: [any('OPTION', 'text')],
      isRaw: true,
      run: async (context, args) => (await import('../commands/simulate.ts')).simulate(context, args),
    },
    {
      word: 'explain',
      summary: 'explain why a resource runs where it does, or what is blocking it',
      safety: 'read-only',
      usage: ['RESOURCE|NODE [--node NODE] [--xml FILE | --transition TRANSITION] [--at TIME]'],
      options: explainOptions,
      arguments: [one('RESOURCE|NODE', 'resource|node'), optional('NODE', 'node')],
      isRaw: true,
      run: async (context, args) => (await import('../commands/explain.ts')).explain(context, args),
    },
    {
      word: 'rule',
      summary: 'evaluate rules on each node',
      safety: 'read-only',
      usage: ['check [ID] [--at TIME]'],
      details: 'ID is the ID of a rule or of the element that contains it.',
      options: ruleOptions,
      arguments: [any('check ID', 'id')],
      isRaw: true,
      run: async (context, args) => (await import('../commands/rule.ts')).checkRules(context, args),
    },
    {
      word: 'availability',
      summary: 'report uptime, outages and mean time to repair',
      safety: 'read-only',
      usage: ['[RESOURCE] [--since DURATION | --month YYYY-MM] [--target PERCENT]'],
      options: availabilityOptions,
      arguments: [any('RESOURCE', 'resource')],
      isRaw: true,
      run: async (context, args) => (await import('../commands/availability.ts')).availability(context, args),
    },
    {
      word: 'report',
      summary: 'create a support archive of configuration, status, events and transitions, with secrets redacted',
      safety: 'read-only',
      arguments: [optional('FILE', 'file')],
      run: async (context, args) =>
        (await import('../commands/report/report.ts')).report(context.withoutShadow(), args),
    },
    {
      word: 'ls',
      summary: 'list the commands at the current level',
      safety: 'read-only',
      arguments: [],
      run: (context, _args, tree) => context.out(tree.children.filter(isOffered).map(nameOf).join('\n')),
    },
    ...(['cd', 'up', 'pwd', 'quit'] as const).map((word): Command => ({
      word,
      ...navigation[word],
      safety: word === 'pwd' ? 'read-only' : 'shell-only',
      run: () => {
        throw new UsageError(`${word} works only in the interactive shell`);
      },
    })),
    {
      word: 'help',
      aliases: ['?'],
      summary: 'show help for a level or command',
      safety: 'read-only',
      arguments: [any('WORD', 'text')],
      run: async (context, args, tree) => (await import('../interpreter/help.ts')).help(context, tree, args),
    },
    {
      word: 'complete',
      ignoresHelpOption: true,
      isHidden: true,
      summary: 'print completion candidates; used by the completion scripts',
      safety: 'read-only',
      arguments: [any('WORD', 'text')],
      isRaw: true,
      run: async (context, args, tree) => (await import('../interpreter/complete.ts')).answer(context, tree, args),
    },
    {
      word: 'completion',
      summary: 'print the completion script for bash, zsh or fish',
      safety: 'read-only',
      arguments: [one('SHELL', ['bash', 'zsh', 'fish'])],
      run: async (context, args) => (await import('../commands/completion.ts')).script(context, args),
    },
  ],
};
