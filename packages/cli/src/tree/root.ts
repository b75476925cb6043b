/**
 * All commands of the shell, with a file of `tree/` for each level. `main.ts` gives this tree to the interpreter: one-shot
 * commands, scripts, the interactive shell, help and completion all read it. What a command does is loaded when it is called.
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
import { metrics, webConsole } from './network.ts';
import { node } from './node.ts';
import { remote } from './remote.ts';
import { resource } from './resource.ts';
import { sbd } from './sbd.ts';
import { site } from './site.ts';
import { optionsLevel, scripts } from './settings.ts';
import { takeover } from './takeover.ts';

/** Words that change the level. Scripts and the interactive shell handle them in `interpreter/script.ts`; here they are for help. */
const moving: Readonly<Record<'cd' | 'up' | 'pwd' | 'quit', Omit<Command, 'word' | 'run'>>> = {
  cd: { summary: 'change into a level; cd .. leaves it', arguments: [optional('LEVEL', 'text')] },
  up: { aliases: ['back', 'end'], summary: 'leave a level', arguments: [] },
  pwd: { summary: 'the level one is in', arguments: [] },
  quit: { aliases: ['bye', 'exit'], summary: 'leave the shell; what is not committed is asked for', arguments: [] },
};

export const root: Level = {
  word: 'systole',
  summary: 'a high-availability cluster',
  children: [
    {
      word: 'status',
      summary: 'what is wrong, what to do about it; nodes and resources',
      details:
        'status [full|brief|bynode|inactive|ops|failcounts|simple|xml] [--watch]\n' +
        'status wait [SECONDS] returns when nothing is left to do; status query RESOURCE is-state STATE | get-nodes answers scripts.',
      arguments: [
        any('VIEW', ['full', 'brief', 'bynode', 'inactive', 'ops', 'failcounts', 'simple', 'xml', 'wait', 'query']),
      ],
      isRaw: true,
      run: async (context, args) => (await import('../commands/status.ts')).status(context, args),
    },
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
    optionsLevel,
    key,
    scripts,
    {
      word: 'verify',
      answers: true,
      summary: 'look for mistakes and traps in the live configuration, or in a file',
      arguments: [optional('FILE', 'file')],
      run: async (context, args) => (await import('../commands/verify.ts')).verify(context, args),
    },
    {
      word: 'simulate',
      summary: 'what the cluster would do',
      arguments: [any('OPTION', 'text')],
      isRaw: true,
      run: async (context, args) => (await import('../commands/simulate.ts')).simulate(context, args),
    },
    {
      word: 'explain',
      summary: 'why here, why not there, what blocks it',
      details:
        'usage: explain RESOURCE|NODE [--node NODE] [--xml FILE | --transition WHICH] [--at TIME]: instead of the running cluster, FILE\n' +
        'is a CIB or what a transition was decided from; WHICH is a transition: its number, its id, or last',
      arguments: [one('RESOURCE|NODE', 'resource|node'), optional('NODE', 'node')],
      isRaw: true,
      run: async (context, args) => (await import('../commands/history/explain.ts')).explain(context, args),
    },
    {
      word: 'rule',
      summary: 'which rules hold now, or at a time, on each node',
      details: 'usage: rule check [ID] [--at TIME]; ID is that of the rule, or of what has it',
      arguments: [any('check ID', 'id')],
      isRaw: true,
      run: async (context, args) => (await import('../commands/rules.ts')).checkRules(context, args),
    },
    {
      word: 'availability',
      summary: 'time up, outages, mean time to repair',
      details: 'usage: availability [RESOURCE] [--since DURATION | --month 2026-11] [--target 99.99]',
      arguments: [any('RESOURCE', 'resource')],
      isRaw: true,
      run: async (context, args) => (await import('../commands/history/availability.ts')).availability(context, args),
    },
    {
      word: 'report',
      summary: 'one archive with configuration, status, events and transitions; secrets removed',
      arguments: [optional('FILE', 'file')],
      run: async (context, args) =>
        (await import('../commands/history/report.ts')).report(context.withoutShadow(), args),
    },
    {
      word: 'ls',
      summary: 'commands and levels here',
      arguments: [],
      run: (context, _args, tree) => context.out(tree.children.filter(isOffered).map(nameOf).join('\n')),
    },
    ...(['cd', 'up', 'pwd', 'quit'] as const).map((word): Command => ({
      word,
      ...moving[word],
      run: () => {
        throw new UsageError(`${word} works only in the interactive shell`);
      },
    })),
    {
      word: 'help',
      aliases: ['?'],
      summary: 'explain a level or a command',
      arguments: [any('WORD', 'text')],
      run: async (context, args, tree) => (await import('../interpreter/help.ts')).help(context, tree, args),
    },
    {
      word: 'complete',
      isHidden: true,
      summary: 'what may stand next; for completion in other shells',
      arguments: [any('WORD', 'text')],
      isRaw: true,
      run: async (context, args, tree) => (await import('../interpreter/complete.ts')).answer(context, tree, args),
    },
    {
      word: 'completion',
      summary: 'a script for bash, zsh or fish that completes these commands',
      arguments: [one('SHELL', ['bash', 'zsh', 'fish'])],
      run: async (context, args) => (await import('../commands/completion-scripts.ts')).script(context, args),
    },
  ],
};
