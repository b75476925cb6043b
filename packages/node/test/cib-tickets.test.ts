/** How a site's DC reads its tickets from the CIB and writes the voters' decisions to it. */
import { importCib, isTicketHeld, ticketExpiry } from '@systole/cib';
import type { TicketLease } from '@systole/quorum';
import { expect, test } from 'vitest';
import { siteTickets, ticketTimes, withTicketChange } from '../src/sites/cib-tickets.ts';
import { readClusterState } from '../../../test/support/engine.ts';

const at = 1_797_926_400;

function cibWith(tickets: string, options = ''): ReturnType<typeof read> {
  return read(`<cib validate-with="pacemaker-3.9"><configuration>
<crm_config><cluster_property_set id="o">${option('fencing-enabled', 'false')}${options}</cluster_property_set></crm_config><nodes/>
<resources><primitive id="web" class="ocf" provider="systole" type="dummy"/></resources>
<constraints><rsc_ticket id="web-in-T" rsc="web" ticket="T"/></constraints></configuration>
<status><tickets>${tickets}</tickets></status></cib>`);
}

function read(xml: string) {
  const imported = importCib(xml);
  if (!imported.ok) throw new Error(imported.error.message);
  return imported.value.cib;
}

const option = (name: string, value: string): string => `<nvpair id="o-${name}" name="${name}" value="${value}"/>`;

const lease: TicketLease = { ticket: 'T', site: 'south', term: 7, lengthMs: 60_000, afterMs: 30_000, state: 'lent' };

test('the next DC reads what the previous one wrote', () => {
  const { tickets } = cibWith('').status;
  const change = { isGranted: true, isStandby: false, term: 7, expiresAt: (at + 60) * 1000, lease, note: 'x' } as const;
  const after = withTicketChange(tickets, 'T', change, at);
  const cib = { ...cibWith(''), status: { nodes: [], tickets: after } };
  expect(siteTickets(cib, false, () => readClusterState(cib, at * 1000))).toEqual([
    {
      id: 'T',
      isGranted: true,
      isStandby: false,
      term: 7,
      expiresAt: (at + 60) * 1000,
      lease,
      isInUse: false,
      isPinned: false,
      needsPin: false,
      isAutomatic: false,
    },
  ]);
  const [ticket = { id: '' }] = after;
  expect([ticketExpiry(ticket), isTicketHeld(ticket, at), isTicketHeld(ticket, at + 60)]).toEqual([
    at + 60,
    true,
    false,
  ]);
  const given = withTicketChange(
    after,
    'T',
    { lease: { ...lease, state: 'open', to: 'north' }, expiresAt: null, note: null },
    at,
  );
  expect(
    siteTickets({ ...cib, status: { nodes: [], tickets: given } }, false, () => readClusterState(cib, 0)),
  ).toMatchObject([{ lease: { state: 'open', to: 'north' } }]);
  expect(ticketExpiry(given[0] ?? { id: '' })).toBeUndefined();
});

test("booth's tickets are left alone, and tickets named only by a constraint are included", () => {
  const cib = cibWith('<ticket_state id="B" granted="true" owner="1"/>', option('ticket-auto', 'T U'));
  expect(
    siteTickets(cib, false, () => readClusterState(cib, 0)).map(({ id, isAutomatic }) => [id, isAutomatic]),
  ).toEqual([['T', true]]);
});

test('while a transition runs, a ticket that is being revoked counts as in use by its dependents', () => {
  const cib = cibWith('<ticket_state id="T" granted="true" systole-order="move south"/>');
  const inUse = (isBusy: boolean) => siteTickets(cib, isBusy, () => readClusterState(cib, 0)).map((one) => one.isInUse);
  expect([inUse(true), inUse(false)]).toEqual([[true], [false]]);
});

test('lease times are bounded', () => {
  const times = (lease: string, after: string) =>
    ticketTimes(cibWith('', option('ticket-lease', lease) + option('ticket-acquire-after', after)));
  expect(ticketTimes(cibWith(''))).toEqual({ lengthMs: 60_000, afterMs: 60_000 });
  expect(times('1s', '0')).toEqual({ lengthMs: 10_000, afterMs: 0 });
  expect(times('2d', '2d')).toEqual({ lengthMs: 3_600_000, afterMs: 86_400_000 });
  expect(times('soon', 'later')).toEqual({ lengthMs: 60_000, afterMs: 60_000 });
});

test('a pin is stored with the lease, and does not outlive its term', () => {
  const leaseAfter = (edit: (other: Readonly<Record<string, string>>) => Readonly<Record<string, string>>) => {
    const tickets = withTicketChange([], 'T', { lease: { ...lease, pin: 12 } }, at).map((ticket) => ({
      ...ticket,
      other: edit(ticket.other ?? {}),
    }));
    const cib = { ...cibWith(''), status: { nodes: [], tickets } };
    return siteTickets(cib, false, () => readClusterState(cib, at * 1000))[0]?.lease;
  };
  expect(leaseAfter((other) => other)).toEqual({ ...lease, pin: 12 });
  expect(leaseAfter((other) => ({ ...other, 'systole-loan': 'lent south 8 60000 30000' }))).toEqual({
    ...lease,
    term: 8,
  });
});

const pair = (kind: string, name: string, value: string): string =>
  `<${kind} id="${name}-set">${option(name, value)}</${kind}>`;
const record = (operation: string, callId: number, code: number): string =>
  `<lrm_rsc_op id="web_${operation}" operation="${operation}" call-id="${callId}" rc-code="${code}" op-status="0" interval="0" transition-key="1:1:0:x" transition-magic="0:${code};1:1:0:x"/>`;

test.for([
  ['nothing prevents a stop', false, {}],
  ['the cluster is in maintenance', true, { options: option('maintenance-mode', 'true') }],
  ['its node is in maintenance', true, { node: pair('instance_attributes', 'maintenance', 'true') }],
  ['it is in maintenance', true, { meta: pair('meta_attributes', 'maintenance', 'true') }],
  ['it is unmanaged', true, { meta: pair('meta_attributes', 'is-managed', 'false') }],
  ['its stop has failed', true, { history: record('stop', 2, 1) }],
  ['its loss policy is freeze', true, { policy: 'freeze' }],
  ['expiry is switched off', true, { ticket: 'systole-guard="off"' }],
] as const)('if %s, the ticket of a running resource needs a pin: %s', ([, needsPin, given]) => {
  const {
    options = '',
    node = '',
    meta = '',
    history = '',
    policy = 'stop',
    ticket = '',
  }: Readonly<Record<string, string>> = given;
  const cib = read(`<cib validate-with="pacemaker-3.9" have-quorum="1"><configuration>
<crm_config><cluster_property_set id="o">${option('fencing-enabled', 'false')}${options}</cluster_property_set></crm_config>
<nodes><node id="1" uname="n1">${node}</node></nodes>
<resources><primitive id="web" class="ocf" provider="systole" type="dummy">${meta}</primitive></resources>
<constraints><rsc_ticket id="web-in-T" rsc="web" ticket="T" loss-policy="${policy}"/></constraints></configuration>
<status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="1"><lrm_resources>
<lrm_resource id="web" class="ocf" provider="systole" type="dummy">${record('start', 1, 0)}${history}</lrm_resource>
</lrm_resources></lrm></node_state><tickets><ticket_state id="T" granted="true" systole-term="1" ${ticket}/></tickets></status></cib>`);
  expect(siteTickets(cib, false, () => readClusterState(cib, at * 1000))).toMatchObject([{ isInUse: true, needsPin }]);
});
