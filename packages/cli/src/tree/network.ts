/** What this node shows to the network: the levels `console` and `metrics`. */
import { any, type Level } from '../interpreter/command-tree.ts';

const metricsCommands = () => import('../commands/cluster/metrics.ts');

export const metrics: Level = {
  word: 'metrics',
  summary: 'let Prometheus, uptime monitors and load balancers ask this node',
  children: [
    {
      word: 'enable',
      summary: 'open a port for them, and say all that they have to be told',
      details:
        'usage: metrics enable [--listen PORT|ADDRESS:PORT] [--open here,health]\n' +
        'Without an address, on all of them; port 5418 unless you say otherwise. --open: what is answered without the token.\n' +
        'To be done on each node; the token is the same on all. Once more prints it again.',
      arguments: [any('OPTION', 'text')],
      isRaw: true,
      run: async (context, args) => (await metricsCommands()).enableMetrics(context, args),
    },
    {
      word: 'disable',
      summary: 'close the port',
      arguments: [],
      run: async (context) => (await metricsCommands()).disableMetrics(context),
    },
  ],
};

const consoleCommands = () => import('../commands/cluster/console.ts');

export const webConsole: Level = {
  word: 'console',
  summary: 'see the cluster from a browser',
  children: [
    {
      word: 'enable',
      summary: 'open a port for browsers, and sign in',
      details:
        'usage: console enable [--listen PORT|ADDRESS:PORT] [--may look|operate|configure]\n' +
        'Without an address, on all of them; port 5417 unless you say otherwise. --may: what anybody may do there at most.',
      arguments: [any('OPTION', 'text')],
      isRaw: true,
      run: async (context, args) => (await consoleCommands()).enableConsole(context, args),
    },
    {
      word: 'disable',
      summary: 'close the port',
      arguments: [],
      run: async (context) => (await consoleCommands()).disableConsole(context),
    },
    {
      word: 'link',
      summary: 'a link that signs you in, once',
      details:
        'usage: console link [--look] [--for DURATION]\n' +
        '--look: only to look, as for a screen on the wall. --for: so long, up to 400d; 30d unless you say otherwise.',
      arguments: [any('OPTION', 'text')],
      isRaw: true,
      run: async (context, args) => (await consoleCommands()).link(context, args),
    },
    {
      word: 'end',
      summary: 'sign yourself, a user or everybody out, in all browsers',
      details:
        'usage: console end [USER | --all]\n' +
        'Holds on all nodes, and for links that were not used yet. Whoever may sign in can do so again.',
      arguments: [any('USER', 'text')],
      isRaw: true,
      run: async (context, args) => (await consoleCommands()).endPasses(context, args),
    },
  ],
};
