/** The `site` level: tickets, by which one of several clusters may run something. */
import type { TicketAction } from '../commands/cluster/ticket.ts';
import { UsageError } from '../shell/failure.ts';
import { type Command, type Level, one, optional } from '../interpreter/command-tree.ts';

const setupCommands = () => import('../commands/cluster/setup.ts');
const ticketCommands = () => import('../commands/cluster/ticket.ts');

const action = (word: TicketAction, summary: string): Command => ({
  word,
  summary,
  arguments: [one('TICKET', 'ticket')],
  run: async (context, [id = '']) => await (await ticketCommands()).changeTicket(context, word, id),
});

export const site: Level = {
  word: 'site',
  summary: 'tickets of this site, where several clusters share services',
  children: [
    {
      word: 'key',
      summary: 'make a new key for all sites and their arbiters, in a file',
      details: 'It is of use for tickets only: who has it can neither speak to nodes nor read what they say.',
      arguments: [one('FILE', 'file')],
      run: async (context, args) =>
        (await setupCommands()).generateKey(context, args, 'every node of every site, and to the arbiters'),
    },
    {
      word: 'ticket',
      summary: 'which tickets this site holds',
      alone: async (context) => (await ticketCommands()).showTickets(context, []),
      children: [
        {
          word: 'show',
          aliases: ['list', 'time'],
          summary: 'tickets, since when they are granted, and what asks for them',
          arguments: [optional('TICKET', 'ticket')],
          run: async (context, args) => (await ticketCommands()).showTickets(context, args),
        },
        action('grant', 'this site may run what needs the ticket; no other site may hold it'),
        {
          word: 'move',
          summary: 'to another site: what needs it stops here first',
          details:
            "For sites that lend tickets among themselves (site in the node's file). What needs the ticket is stopped in order,\n" +
            'then the ticket is given to the other site, which starts it. Nobody has to wait for the end of a lease.',
          arguments: [one('TICKET', 'ticket'), one('SITE', 'text')],
          run: async (context, [id = '', to = '']) =>
            await (await ticketCommands()).changeTicket(context, `move ${to}`, id),
        },
        action('revoke', 'this site may not any more; its loss-policy says what becomes of what runs'),
        action('standby', 'as revoke, but in order: nothing is fenced'),
        action('activate', 'end standby'),
        action('seize', 'take a ticket that a failed site has pinned; its resources must be stopped there'),
        action('delete', 'forget that it was ever granted'),
        {
          word: 'guard',
          summary: 'whether a ticket of booth counts as lost when its time is over',
          details:
            'booth lends a ticket for a time and renews it. If boothd dies where the ticket is, another site takes it after that\n' +
            'time, and what needs it is stopped here. This needs clocks that agree to some seconds on all nodes of the site. "off"\n' +
            'leaves it to you.',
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
