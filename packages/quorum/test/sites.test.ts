/**
 * Invariant S22: a resource that needs a ticket never runs at two sites. Checked with random seeds, and against broken
 * variants.
 */
import { expect, test } from 'vitest';
import { decodeTicketMessage } from '../src/tickets/messages.ts';
import {
  type SiteEffect,
  type SiteInput,
  type SiteOptions,
  SiteTickets,
  type TicketCommand,
} from '../src/tickets/site.ts';
import { TicketVoter } from '../src/tickets/voter.ts';
import { SitesWorld, type Variant } from './sites-world.ts';

const seeds = Number(process.env['SITES_SEEDS'] ?? 300);

/** Six minutes of operator commands and faults. */
function run(seed: number, variant?: Variant, hasMaintenance = false): SitesWorld {
  const world = new SitesWorld(seed, variant);
  const sometime = (act: () => void): void => world.after(5000 + world.random.integer(300_000), act);
  world.after(1000, () => world.order('north', { type: 'grant' }));
  for (let faults = world.random.integer(30); faults > 0; faults -= 1) sometime(() => world.fault());
  for (let orders = world.random.integer(10); orders > 0; orders -= 1) {
    sometime(() => {
      const site = world.pick(['north', 'south'] as const);
      const to = site === 'north' ? 'south' : 'north';
      world.order(site, world.pick<TicketCommand>([{ type: 'grant' }, { type: 'move', to }, { type: 'revoke' }]));
    });
  }
  for (let count = hasMaintenance ? 4 : 0; count > 0; count -= 1) sometime(() => world.maintenance());
  world.pass(hasMaintenance ? 410_000 : 345_000);
  return world;
}

const told = (seed: number, world: SitesWorld): string => `seed ${seed}\n${world.log.slice(-60).join('\n')}`;

test('S22: a resource that needs a ticket never runs at two sites, and runs at the requested site once faults stop', () => {
  for (let seed = 1; seed <= seeds; seed += 1) {
    const world = run(seed, {}, seed % 2 === 0);
    expect(world.broken, told(seed, world)).toBeUndefined();
    world.calm();
    world.pass(60_000);
    for (const site of ['south', 'north'] as const) world.order(site, { type: 'revoke' });
    world.pass(60_000);
    world.order('south', { type: 'grant' });
    world.pass(15_000);
    expect(world.broken, told(seed, world)).toBeUndefined();
    const { north, south } = world.sites;
    expect([north.service, south.service], told(seed, world)).toEqual(['stopped', 'started']);
  }
}, 120_000);

/** A site with altered options or falsified inputs. */
function site(change: Partial<SiteOptions>, lie: (input: SiteInput) => SiteInput = (one) => one) {
  return (firstNumber: number, self: string): Pick<SiteTickets, 'step' | 'wakeAt'> => {
    const inner = new SiteTickets({ self, voters: ['north', 'south', 'arbiter'], ...change }, firstNumber);
    return {
      step: (input, now) => inner.step(lie(input), now),
      wakeAt: (now) => inner.wakeAt(now),
    };
  };
}

const mutants: Readonly<Record<string, Variant>> = {
  'an arbiter that grants a lease immediately after a restart': {
    makeVoter: (saved, now) => new TicketVoter('arbiter', saved, now - 60_000),
  },
  'an arbiter that responds before the lease is saved': {
    makeVoter: (saved, now) => {
      const inner = new TicketVoter('arbiter', saved, now);
      return {
        commit: (lease, at, number) => inner.commit(lease, at, number),
        take: (message, at) => {
          const vote = inner.take(message, at);
          if (vote?.lease === undefined) return vote;
          inner.commit(vote.lease, at, message.number);
          return { answer: vote.answer };
        },
      };
    },
  },
  'an arbiter that leaves no time to stop': {
    makeVoter: (saved, now) => {
      const inner = new TicketVoter('arbiter', saved, now);
      return {
        commit: (lease, at, number) => inner.commit(lease, at, number),
        take: (message, at) => inner.take(message.type === 'ask' ? { ...message, afterMs: 0 } : message, at),
      };
    },
  },
  'a site that needs only its own vote': {
    makeSite: (firstNumber, self) => site({ voters: [self] })(firstNumber, self),
  },
  'a site that releases a ticket that is still in use': {
    makeSite: site({}, (input) =>
      input.type === 'observe'
        ? { ...input, view: { ...input.view, tickets: input.view.tickets.map((one) => ({ ...one, isInUse: false })) } }
        : input,
    ),
  },
};

/** The first of the 200 seeds to try, for variants that need a rare coincidence. */
const firstSeeds: Readonly<Record<string, number>> = {
  'an arbiter that responds before the lease is saved': 1500,
};

test.each(Object.entries(mutants))(
  'S22 catches %s',
  (name, variant) => {
    const first = firstSeeds[name] ?? 1;
    const caught = Array.from({ length: 200 }, (_, index) => first + index).find(
      (seed) => run(seed, variant).broken !== undefined,
    );
    expect(caught).toBeDefined();
  },
  120_000,
);

test('S22 catches an arbiter that lets a pinned lease expire', () => {
  const makeVoter: Variant['makeVoter'] = (saved, now) => {
    const inner = new TicketVoter('arbiter', saved, now);
    return {
      commit: (lease, at, number) => inner.commit(lease, at, number),
      take: (message, at) => inner.take(message.type === 'ask' ? { ...message, isForced: true } : message, at),
    };
  };
  const seedsTried = Array.from({ length: 200 }, (_, index) => index + 1);
  expect(seedsTried.find((seed) => run(seed, { makeVoter }, true).broken !== undefined)).toBeDefined();
});

/** North runs the service and is in maintenance with its daemon stopped. Its lease would have expired long ago. */
function abandoned(): SitesWorld {
  const world = new SitesWorld(1);
  const { north, south } = world.sites;
  south.cib = { ...south.cib, isAutomatic: true };
  world.calm();
  world.order('north', { type: 'grant' });
  world.pass(5000);
  north.isHandsOff = true;
  world.pass(5000);
  [north.isStopped, north.dc] = [true, undefined];
  world.pass(120_000);
  return world;
}

test('a pinned ticket is not granted to another site, and returns to its holder without a restart', () => {
  const world = abandoned();
  world.order('south', { type: 'grant' });
  world.pass(10_000);
  expect(world.log.at(-1)).toContain('north has pinned the ticket');

  const { north } = world.sites;
  north.isStopped = false;
  world.calm();
  world.pass(5000);
  north.isHandsOff = false;
  world.pass(30_000);
  expect(north.cib).toMatchObject({ isGranted: true, isPinned: false });
  expect(world.log.filter((line) => /starting|stopping/.test(line))).toHaveLength(1);
});

test('a pinned ticket can be seized, and its former holder then gives up its claim', () => {
  const world = abandoned();
  const { north, south } = world.sites;
  north.service = 'stopped';
  world.order('south', { type: 'grant', isForced: true });
  world.pass(10_000);
  expect(south.service).toBe('started');

  north.isStopped = false;
  world.calm();
  world.pass(30_000);
  expect(north.cib).toMatchObject({ isGranted: false, isPinned: false, lease: { site: 'south' } });
});

test('a request sent before a pin does not remove it, even after a voter restart', () => {
  const times = { lengthMs: 1000, afterMs: 0 };
  const voter = new TicketVoter(
    'arbiter',
    [{ ticket: 'T', site: 'north', term: 1, state: 'lent', pin: 7, ...times }],
    0,
  );
  const ask = { type: 'ask', ticket: 'T', site: 'north', term: 1, ...times } as const;
  expect(voter.take({ ...ask, number: 6 }, 0)).toEqual({
    answer: expect.objectContaining({ isPinned: true }) as object,
  });
  expect(voter.take({ ...ask, number: 8 }, 0)?.lease).not.toHaveProperty('pin');
});

test('a site keeps its own vote when a pin is removed during a renewal', () => {
  const world = run(418, {}, true); // the two coincide in this seed
  const holder = Object.values(world.sites).find(({ cib }) => cib.isGranted);
  world.order(holder?.name ?? 'north', { type: 'revoke' });
  world.calm();
  world.pass(60_000);
  expect(holder?.cib.lease?.state).toBe('closed');
});

const options: SiteOptions = { self: 'north', voters: ['north', 'south', 'arbiter'] };
const ticket = { id: 'T', isGranted: false, isStandby: false, isInUse: false, isAutomatic: false } as const;
const wall = 1_700_000_000_000;

/** A site that requests the ticket at time 0 with its own vote. The arbiter responds at `answeredAt`. */
function grantedAt(answeredAt: number): readonly SiteEffect[] {
  const north = new SiteTickets(options, 0);
  const view = { isActing: true, lengthMs: 12_000, afterMs: 5000, wall };
  const asked = north.step(
    { type: 'observe', view: { ...view, tickets: [{ ...ticket, order: { type: 'grant' } }] } },
    0,
  );
  const question = asked.find((one) => one.type === 'send');
  const own = asked.find((one) => one.type === 'change');
  if (question?.message.type !== 'ask' || own?.change.lease === undefined) throw new Error('nothing was asked');
  const { term, number } = question.message;
  const later = { ...view, wall: wall + answeredAt };
  const order = { type: 'grant' } as const;
  north.step({ type: 'changed', number: own.number, isDone: true }, 10);
  north.step(
    { type: 'observe', view: { ...later, tickets: [{ ...ticket, order, lease: own.change.lease }] } },
    answeredAt,
  );
  const message = { type: 'answer', ticket: 'T', number, voter: 'arbiter', vote: 'lent', term } as const;
  return north.step({ type: 'message', message }, answeredAt);
}

test('a lease counts from the request, however late the response arrives', () => {
  expect(grantedAt(4000)).toMatchObject([{ type: 'change', change: { isGranted: true, expiresAt: wall + 12_000 } }]);
});

test.each([
  '',
  '[]',
  'null',
  '{"type":"ask"}',
  '{"type":"ask","ticket":"T","site":"n","term":1,"number":-1,"lengthMs":1,"afterMs":1}',
  '{"type":"ask","ticket":"T","site":"n","term":1,"number":1,"lengthMs":1e12,"afterMs":1}',
  '{"type":"answer","ticket":"T","voter":"a","vote":"perhaps","term":1,"number":1}',
  '{"type":"return","ticket":"","site":"n","term":1,"number":1}',
  `{"type":"return","ticket":"${'x'.repeat(2000)}","site":"n","term":1,"number":1}`,
])('an invalid ticket message is rejected: %s', (text) => {
  expect(decodeTicketMessage(new TextEncoder().encode(text))).toBeUndefined();
});
