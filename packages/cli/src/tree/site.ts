/** The `site` level: tickets, which decide at which site a resource may run. */
import type { TicketAction } from '../commands/site.ts';
import { UsageError } from '../shell/failure.ts';
import { type Command, type Level, one, optional } from '../interpreter/command-tree.ts';

const keyCommands = () => import('../commands/key.ts');
const ticketCommands = () => import('../commands/site.ts');

const action = (word: TicketAction, summary: string): Command => ({
  word,
  summary,
  safety: word === 'seize' ? 'override' : 'multi-site',
  arguments: [one('TICKET', 'ticket')],
  run: async (context, [id = '']) => await (await ticketCommands()).changeTicket(context, word, id),
});

export const site: Level = {
  word: 'site',
  summary: 'manage tickets in a multi-site cluster',
  children: [
    {
      word: 'key',
      summary: 'generate the key shared by all sites and their arbiters',
      safety: 'harmless',
      details: 'The site key is used only for tickets. It does not give access to cluster traffic.',
      arguments: [one('FILE', 'file')],
      run: async (context, args) =>
        (await keyCommands()).generateKey(context, args, 'every node of every site, and to the arbiters'),
    },
    {
      word: 'ticket',
      summary: 'show and manage the tickets of this site',
      alone: async (context) => (await ticketCommands()).showTickets(context, []),
      children: [
        {
          word: 'show',
          aliases: ['list', 'time'],
          summary: 'show tickets, when they were granted and which resources depend on them',
          safety: 'read-only',
          arguments: [optional('TICKET', 'ticket')],
          run: async (context, args) => (await ticketCommands()).showTickets(context, args),
        },
        action('grant', 'grant a ticket to this site; it must not be granted at any other site'),
        {
          word: 'move',
          summary: 'move a ticket to another site',
          safety: 'multi-site',
          details:
            'Requires a "site" section in the configuration file. The dependent resources are stopped gracefully at ' +
            'this site. The ticket is then granted to the other site, which starts them without waiting for the lease ' +
            'to expire.',
          arguments: [one('TICKET', 'ticket'), one('SITE', 'text')],
          run: async (context, [id = '', to = '']) =>
            await (await ticketCommands()).changeTicket(context, `move ${to}`, id),
        },
        action('revoke', 'revoke a ticket; loss-policy determines what happens to the dependent resources'),
        action('standby', 'put a ticket in standby: stop the dependent resources gracefully, without fencing'),
        action('activate', 'take a ticket out of standby'),
        action('seize', 'take over a ticket pinned by a failed site; its resources must already be stopped there'),
        action('delete', 'delete the stored state of a ticket'),
        {
          word: 'guard',
          summary: 'set whether a booth ticket is treated as lost when its lease expires',
          safety: 'multi-site',
          details:
            'booth grants a ticket for a limited time and renews the lease. If boothd dies at the site that holds the ' +
            'ticket, another site acquires the ticket when the lease expires. With the guard on, this site then ' +
            'stops the dependent resources. This requires the clocks of all nodes at the site to be synchronized ' +
            'within a few seconds. With the guard off, you must stop the resources yourself.',
          arguments: [one('TICKET', 'ticket'), one('on|off', ['on', 'off'])],
          run: async (context, [id = '', which]) => {
            if (which !== 'on' && which !== 'off') throw new UsageError('site ticket guard TICKET on|off');
            return await (await ticketCommands()).changeTicket(context, `guard ${which}`, id);
          },
        },
      ],
    },
  ],
};
