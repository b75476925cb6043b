/** A ticket's failover between two sites and an arbiter, in virtual time, with the times from each site's CIB. */
import { type Cib, siteTicketNames } from '@systole/cib';
import { type SiteInput, SiteTickets, type TicketMessage, TicketVoter } from '@systole/quorum';
import { siteTickets, ticketTimes, withTicketChange } from '../../../packages/node/src/index.ts';
import { readClusterState } from '../../support/engine.ts';
import { cluster, property, type Scenario, service } from './effect.ts';

const voters = ['north', 'south', 'arbiter'];
const observedMs = 200_000;

/** North is granted the ticket and fails. Returns the seconds until south has it, or undefined if it never does. */
export const ticketFailover =
  (base: string): Scenario =>
  (setting) => {
    const { cib } = cluster(`${property(`${base} ${setting}`)}\nprimitive web ${service}\nrsc_ticket needs-T T: web`);
    const withTickets = (tickets: Cib['status']['tickets']): Cib => ({ ...cib, status: { ...cib.status, tickets } });
    const siteOf = (self: string, other: Readonly<Record<string, string>>): { cib: Cib; machine: SiteTickets } => ({
      cib: withTickets([{ id: 'T', other }]),
      machine: new SiteTickets({ self, voters }, 1),
    });
    const sites = new Map([
      ['north', siteOf('north', { [siteTicketNames.order]: 'grant' })],
      ['south', siteOf('south', {})],
    ]);
    const arbiter = new TicketVoter('arbiter', [], 0);
    const hasTicket = (name: string): boolean => sites.get(name)?.cib.status.tickets[0]?.isGranted === true;
    const queue: (readonly [to: string, input: SiteInput])[] = [];
    let now = 0;

    function vote(message: TicketMessage): void {
      if (message.type === 'answer') return;
      const { answer, lease } = arbiter.take(message, now) ?? {};
      if (lease !== undefined) arbiter.commit(lease, now, message.number);
      if (answer !== undefined) queue.push([message.site, { type: 'message', message: answer }]);
    }

    function deliver(name: string, input: SiteInput): void {
      const site = sites.get(name);
      if (site === undefined) return;
      const tickets = siteTickets(site.cib, false, () => readClusterState(site.cib, now));
      const view = { isActing: true, tickets, ...ticketTimes(site.cib), wall: now };
      for (const effect of [...site.machine.step({ type: 'observe', view }, now), ...site.machine.step(input, now)]) {
        if (effect.type === 'change') {
          site.cib = withTickets(withTicketChange(site.cib.status.tickets, effect.ticket, effect.change, now / 1000));
          queue.push([name, { type: 'changed', number: effect.number, isDone: true }]);
        } else if (effect.to === 'arbiter') vote(effect.message);
        else queue.push([effect.to, { type: 'message', message: effect.message }]);
      }
    }

    for (; now <= observedMs; now += 1000) {
      for (const name of sites.keys()) queue.push([name, { type: 'tick' }]);
      for (let next = queue.shift(); next !== undefined; next = queue.shift()) deliver(...next);
      if (hasTicket('south')) return now / 1000;
      if (hasTicket('north')) sites.delete('north');
    }
    if (sites.has('north')) throw new Error('north was never granted the ticket');
    return undefined;
  };
