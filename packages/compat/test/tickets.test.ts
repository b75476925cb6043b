import { ticketValueMax } from '@systole/admission/tickets';
import { parseTree } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { runAgentCommand } from '../src/run.ts';
import { VirtualContext } from './virtual-context.ts';

const run = (context: VirtualContext, ...argv: readonly string[]) =>
  runAgentCommand({ program: 'crm_ticket', instance: '', argv }, context);

const words = (context: VirtualContext, line: string) => run(context, ...line.split(' '));

const ticket = (context: VirtualContext, id: string) => context.cib.status.tickets.find((one) => one.id === id);

const noon = Date.UTC(2026, 0, 1, 12) / 1000;

function withConstraint(): VirtualContext {
  const context = new VirtualContext();
  const { configuration } = context.cib;
  const constraint = { kind: 'ticket', id: 'web-in-T', ticket: 'T', resource: 'web', lossPolicy: 'stop' } as const;
  context.cib = { ...context.cib, configuration: { ...configuration, constraints: [constraint] } };
  return context;
}

describe('boothd', () => {
  test('probes for atomic updates: the command exits with 4 and writes nothing', async () => {
    const context = new VirtualContext();
    expect(await words(context, '-g -t any-ticket-name')).toMatchObject({ code: 4 });
    expect(context.requests).toEqual([]);
  });

  test.each([
    '-v4 -S expires -v1767268920 -S term -v0',
    '--attr-value=4 -S expires --attr-value=1767268920 -S term -v 0',
  ])('grants with owner, expiry and term in one change: -S owner %s', async (values) => {
    const context = new VirtualContext();
    expect(await words(context, `-t T -g --force -S owner ${values}`)).toMatchObject({ code: 0 });
    expect(context.requests).toHaveLength(1);
    expect(ticket(context, 'T')).toEqual({
      id: 'T',
      isGranted: true,
      lastGranted: String(noon),
      other: { owner: '4', expires: '1767268920', term: '0' },
    });
  });

  test('revokes a ticket and clears its owner', async () => {
    const context = new VirtualContext();
    await words(context, '-t gold -r --force -S owner --attr-value=-1 -S expires -v0');
    expect(ticket(context, 'gold')).toEqual({ id: 'gold', isGranted: false, other: { owner: '-1', expires: '0' } });
  });

  test("parses the ticket's XML after two header lines", async () => {
    const context = new VirtualContext();
    await words(context, '-t T -g --force -S owner -v 4');
    const { code, out } = await words(context, '-t T -q');
    expect(code).toBe(0);
    expect(out.slice(0, 2)).toEqual(['State XML:', '']);
    expect(parseTree(out.slice(2).join('\n'))).toMatchObject({
      ok: true,
      value: { name: 'ticket_state', attributes: { id: 'T', granted: 'true', owner: '4' } },
    });
    expect(await words(context, '-t other -q')).toMatchObject({ code: 105 });
  });
});

describe('an operator', () => {
  test('needs --force to revoke or clean up a ticket that booth manages, but not for standby and activate', async () => {
    const context = new VirtualContext();
    expect((await words(context, '--ticket gold --standby')).code).toBe(0);
    expect(ticket(context, 'gold')).toEqual({ id: 'gold', isGranted: true, isStandby: true });
    expect((await words(context, '--ticket gold --activate')).code).toBe(0);
    await words(context, '-t gold -S owner -v 4');
    for (const refused of ['-t gold -r', '-t gold -C', '-t gold -D granted', '-t gold -S granted -v false']) {
      expect(await words(context, refused)).toMatchObject({ code: 4 });
    }
    expect(ticket(context, 'gold')).toMatchObject({ isGranted: true });
    expect(await words(context, '-t gold -C --force')).toMatchObject({ code: 0, out: ['Cleaned up gold'] });
    expect(ticket(context, 'gold')).toBeUndefined();
    expect((await words(context, '-t gold -C')).code).toBe(105);
  });

  test('grants and revokes a manually managed ticket without --force, and is warned if that changes anything', async () => {
    const context = withConstraint();
    expect(await words(context, '-t gold --grant')).toMatchObject({ code: 0, errors: [] });
    expect(await words(context, '-t T --revoke')).toMatchObject({ code: 0, errors: [] });
    expect(await words(context, '-t T --grant')).toMatchObject({
      code: 0,
      errors: [expect.stringContaining('warning: cannot verify that no other site holds T')],
    });
    expect(ticket(context, 'T')).toMatchObject({ isGranted: true });
    expect(await words(context, '-t T --cleanup')).toMatchObject({ code: 4 });
    expect(await words(context, '-t T --revoke')).toMatchObject({
      code: 0,
      errors: [expect.stringContaining('warning: revoking T stops')],
    });
    expect(ticket(context, 'T')).toMatchObject({ isGranted: false });
  });

  test('needs --force to bypass the vote of the other sites', async () => {
    const context = withConstraint();
    const report = context.status();
    context.status = () => ({ ...report, site: { name: 'east' } }) as typeof report;
    expect(await words(context, '-t T --grant')).toMatchObject({ code: 4 });
    expect(context.requests).toEqual([]);
  });

  test('lists tickets, including those that only a constraint names', async () => {
    const context = withConstraint();
    await words(context, '-t gold -s -S owner -v 4');
    expect((await words(context, '-l')).out).toEqual(['T\trevoked', 'gold\tgranted [standby]']);
    expect((await words(context, '-t gold -L')).out).toEqual([
      'gold\tgranted [standby] (granted=true, standby=true, owner=4)',
    ]);
    expect((await words(context, '-w')).out).toEqual(['T', 'gold']);
    expect((await words(context, '-t T -c')).out.join('\n')).toMatch(/^Constraints XML:\n\n<rsc_ticket id="web-in-T"/);
    expect((await words(context, '-t X -l')).code).toBe(105);
  });

  test('reads single attributes, or the default', async () => {
    const context = new VirtualContext();
    expect((await words(context, '-t gold -G granted')).out).toEqual(['true']);
    expect((await words(context, '-t gold -G owner')).code).toBe(105);
    expect((await words(context, '-t gold -G owner -d none')).out).toEqual(['none']);
  });

  test('sees an expired ticket as revoked', async () => {
    const context = new VirtualContext();
    await words(context, `-t gold --force -S expires -v ${noon}`);
    expect((await words(context, '-t gold -l')).out).toEqual(['gold\trevoked']);
  });
});

describe('bad input is refused, and nothing is written', () => {
  test.each([
    ['-g', /specify the ticket/],
    ['-t gold', /specify a command/],
    ['-t gold -S owner', /requires --attr-value/],
    ['-t gold -v 4', /requires --set-attr/],
    ['-t gold -S', /requires a value/],
    ['-t gold -S 4x -v 1', /"4x" is not a valid attribute name/],
    ['-t gold -S id -v 1', /"id" is not a valid attribute name/],
    ['-t gold -S standby -v perhaps', /true or false/],
    [`-t gold -S a -v ${'x'.repeat(ticketValueMax + 1)}`, /longer than 1024 bytes/],
  ])('%s', async (line, message) => {
    const context = new VirtualContext();
    const { code, errors } = await words(context, line);
    expect(code).toBe(64);
    expect(errors.join()).toMatch(message);
    expect(context.requests).toEqual([]);
  });
});
