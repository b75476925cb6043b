/** The `console` and `metrics` levels, which control this node's HTTPS endpoints. */
import { any, type Level } from '../interpreter/command-tree.ts';
import {
  consoleLinkOptions,
  enableConsoleOptions,
  enableMetricsOptions,
  revokeSessionsOptions,
} from '../options/network.ts';

const metricsCommands = () => import('../commands/metrics.ts');

export const metrics: Level = {
  word: 'metrics',
  summary: 'expose metrics and health checks to Prometheus, uptime monitors and load balancers',
  children: [
    {
      word: 'enable',
      summary: 'enable the metrics endpoint on this node and print the Prometheus configuration',
      safety: 'harmless',
      usage: ['[--listen [ADDRESS:]PORT] [--open here,health]'],
      details:
        'Run this on each node. All nodes use the same bearer token. Run it again to print the token and ' +
        'configuration again.',
      options: enableMetricsOptions,
      arguments: [any('OPTION', 'text')],
      isRaw: true,
      run: async (context, args) => (await metricsCommands()).enableMetrics(context, args),
    },
    {
      word: 'disable',
      summary: 'disable the metrics endpoint on this node',
      safety: 'harmless',
      arguments: [],
      run: async (context) => (await metricsCommands()).disableMetrics(context),
    },
  ],
};

const consoleCommands = () => import('../commands/console.ts');

export const webConsole: Level = {
  word: 'console',
  summary: 'manage the web console',
  children: [
    {
      word: 'enable',
      summary: 'enable the web console on this node and print a sign-in link',
      safety: 'harmless',
      usage: ['[--listen [ADDRESS:]PORT] [--may look|operate|configure]'],
      options: enableConsoleOptions,
      arguments: [any('OPTION', 'text')],
      isRaw: true,
      run: async (context, args) => (await consoleCommands()).enableConsole(context, args),
    },
    {
      word: 'disable',
      summary: 'disable the web console on this node',
      safety: 'harmless',
      arguments: [],
      run: async (context) => (await consoleCommands()).disableConsole(context),
    },
    {
      word: 'link',
      summary: 'print a single-use sign-in link',
      safety: 'harmless',
      usage: ['[--look] [--for DURATION]'],
      details: 'The link expires after ten minutes.',
      options: consoleLinkOptions,
      arguments: [any('OPTION', 'text')],
      isRaw: true,
      run: async (context, args) => (await consoleCommands()).link(context, args),
    },
    {
      word: 'end',
      summary: 'sign a user out of the web console in all browsers',
      safety: 'harmless',
      usage: ['[USER | --all]'],
      details:
        'Revokes session tokens and unused sign-in links on all nodes. USER defaults to you. Authorized users can ' +
        'sign in again with a new link.',
      options: revokeSessionsOptions,
      arguments: [any('USER', 'text')],
      isRaw: true,
      run: async (context, args) => (await consoleCommands()).revokeSessions(context, args),
    },
  ],
};
