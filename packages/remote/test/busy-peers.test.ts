/** A busy remote node or a stalled member is not reported as unreachable, and a dead node is reported promptly. */
import { type Cib, emptyCib, importCib } from '@systole/cib';
import { instant } from '@systole/kernel';
import { assert, describe, expect, test } from 'vitest';
import type { LinksEffect, LinksInput } from '../src/links-contract.ts';
import { RemoteLinks } from '../src/remote-links.ts';

const welcome = {
  type: 'welcome',
  protocol: 1,
  incarnation: 7,
  number: 0,
  history: [],
  attributes: {},
  underWay: [],
  untold: [],
};
const held = { type: 'held', by: 'n2', term: '1.2', heardMs: 9000 };
const start: LinksInput = {
  type: 'askConnection',
  requestId: 'start',
  connection: 'r1',
  operation: 'start',
  intervalMs: 0,
  parameters: {},
  timeoutMs: 60_000,
};

/** `n2` has failed to reach `r1`, so the other members probe it. */
const imported = importCib(`<cib epoch="1" admin_epoch="0" num_updates="0" validate-with="pacemaker-3.9"><configuration>
  <crm_config/><nodes/><resources><primitive id="r1" class="ocf" provider="pacemaker" type="remote"/></resources><constraints/>
  </configuration><status><node_state id="2" uname="n2"><transient_attributes id="2"><instance_attributes id="status-2">
    <nvpair id="failure" name="fail-count-r1#start_0" value="INFINITY"/>
  </instance_attributes></transient_attributes></node_state></status></cib>`);
assert(imported.ok);
const suspected = imported.value.cib;

function member(cib: Cib, first: LinksInput) {
  let now = 0;
  const links = new RemoteLinks(
    { self: 'n1', cib: () => cib, termOf: () => ({ term: '1.5', holder: 'n1' }), mayHold: () => true },
    instant(now),
  );
  const effects: LinksEffect[] = [];
  const give = (input: LinksInput): void => void effects.push(...links.step(input, instant(now)));
  const link = (): number => effects.findLast((effect) => effect.type === 'dialRemote')?.link ?? 0;
  give(first);
  return {
    effects,
    give,
    /** Each report of whether the node is reachable. */
    reports: () =>
      effects.flatMap((one) => (one.type === 'toCrm' && one.input.type === 'remoteReached' ? one.input.isReached : [])),
    accept: () => give({ type: 'remoteAccepted', link: link() }),
    close: () => give({ type: 'remoteClosed', link: link(), reason: 'the link was closed' }),
    reply: (message: object) => {
      give({ type: 'remoteOpened', link: link() });
      give({ type: 'remoteReceived', link: link(), message });
    },
    /** Lets time pass. A step of more than 250 ms is a stall of the member. */
    wait: (forMs: number, stepMs = 250) => {
      for (const end = now + forMs; now < end;) {
        now += stepMs;
        give({ type: 'lookAround' });
      }
    },
  };
}

describe.for([
  { name: 'a connection', begin: () => member(emptyCib, start), answer: welcome },
  { name: 'a probe', begin: () => member(suspected, { type: 'lookAround' }), answer: held },
])('$name', ({ begin, answer }) => {
  test('gives up on a dead machine after 3 s', () => {
    const { wait, reports } = begin();
    wait(2750);
    expect(reports()).toEqual([]);
    wait(250);
    expect(reports()).toEqual([false]);
  });

  test('waits for a slow handshake if the machine has accepted the TCP connection', () => {
    const { accept, wait, reply, reports } = begin();
    accept();
    wait(9750);
    reply(answer);
    expect(reports()).toEqual([true]);
  });

  test('gives up on a hung executor after 10 s', () => {
    const { accept, wait, reports } = begin();
    accept();
    wait(10_000);
    expect(reports()).toEqual([false]);
  });

  test('is retried if the executor closes a slow handshake, as release 0.4.0 does', () => {
    const { accept, wait, close, reply, reports } = begin();
    accept();
    wait(3500);
    close();
    wait(1000);
    reply(answer);
    expect(reports()).toEqual([true]);
  });

  test("does not count the member's own stall", () => {
    const { wait, reply, reports } = begin();
    wait(30_000, 30_000);
    reply(answer);
    expect(reports()).toEqual([true]);
  });
});

test('a dead machine is reported about 8 s after its last message', () => {
  const { accept, reply, wait, reports } = member(emptyCib, start);
  accept();
  reply(welcome);
  wait(8000);
  expect(reports()).toEqual([true]);
  wait(250);
  expect(reports()).toEqual([true, false]);
});

test('a member that stalls repeatedly keeps its link, and sends a ping whenever one is due', () => {
  const { reply, wait, effects } = member(emptyCib, start);
  reply(welcome);
  effects.length = 0;
  wait(6000, 2000);
  expect(effects.filter(({ type }) => type !== 'wake')).toMatchObject(
    Array.from({ length: 3 }, () => ({ type: 'sendRemote', message: { type: 'ping' } })),
  );
});

test('an unanswered probe does not report a node that has since been connected', () => {
  const { give, reply, wait, reports } = member(suspected, { type: 'lookAround' });
  wait(2000);
  give(start);
  reply(welcome);
  wait(2000);
  expect(reports()).toEqual([true]);
});
