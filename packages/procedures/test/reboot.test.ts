import type { StandbyProblem } from '@systole/api';
import { type Cib, type Procedure, withProcedure } from '@systole/cib';
import { type Injections, inject, servicesIn } from '@systole/pe';
import { describe, expect, test } from 'vitest';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { isOnlyRetrying } from '../src/retries.ts';
import { cluster, edited, present, replicated, web } from '../../status/test/resilience-support.ts';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import type { Restart } from '../src/host.ts';
import type { ClusterFacts } from '../src/obstacles.ts';
import { finishPhase, phaseOf } from '../src/reboot/phases.ts';
import { advanceReboot, factsNeeded, type MachineFacts } from '../src/reboot/reboot.ts';
import { decided } from './predictions.ts';
import { obstacleTo, type RebootRequest, startReboot } from '../src/reboot/start.ts';
import { failProcedure } from '../src/record.ts';
import { stateOf } from '../src/services.ts';
import { runsReplacedCode } from '../src/reboot/pending-restart.ts';
import { TurnWaiter } from '../src/reboot/turn-waiter.ts';

const base = [...web, 'property fencing-enabled=false', 'rsc_defaults resource-stickiness=1000'];
const database = ['primitive db ocf:heartbeat:Stateful op monitor interval=10s', 'clone dbs db meta promotable=true'];
const requestOf = (node: string, more: Partial<RebootRequest> = {}): RebootRequest => ({
  runId: `run-${node}`,
  node,
  user: 'root',
  command: 'node reboot',
  timeoutMs: 60_000,
  bootId: 'first',
  client: '1',
  isForced: false,
  hasUpdate: true,
  ...more,
});
const failedCheck: StandbyProblem = {
  kind: 'command',
  resource: 'web',
  primitives: ['web'],
  node: 'n1',
  text: 'broken',
  fix: '',
};
const drift: StandbyProblem = { ...failedCheck, kind: 'files', text: 'differs' };
const noQuorum = { kind: 'quorum', text: 'n2 would have no quorum', fix: 'bring n3 back online' } as const;

/** A reboot of n1, in a cluster that carries out every change immediately. */
class Rollout {
  cib: Cib;
  now = present.now;
  machine: MachineFacts | undefined = { bootId: 'first', isClientAlive: true };
  more: Partial<ClusterFacts> = {};

  constructor(cib = cluster(base)) {
    this.cib = cib;
  }

  get facts(): ClusterFacts {
    return {
      cib: this.cib,
      present: { ...present, now: this.now },
      isIdle: true,
      loss: [],
      standbyProblems: [],
      ...this.more,
    };
  }

  get procedure(): Procedure | undefined {
    return this.cib.status.procedure;
  }

  get isStandby(): boolean | undefined {
    return stateOf(this.cib, present).nodeByName.get('n1')?.isStandby;
  }

  nodesOf(id: string): readonly string[] | undefined {
    return servicesIn(stateOf(this.cib, present))
      .get(id)
      ?.rows.flatMap(({ nodes }) => nodes);
  }

  commit(cib: Cib): this {
    this.cib = withProcedure(settled(cib, present), cib.status.procedure);
    return this;
  }

  inject(injections: Injections): this {
    const injected = inject(this.cib, injections, this.now);
    if (!injected.ok) throw new Error(injected.error.join());
    return this.commit(withProcedure(injected.value, this.procedure));
  }

  score(node: string, score: number): this {
    const transientAttributes = [{ id: `status-${node}`, pairs: [{ name: 'master-db', value: String(score) }] }];
    const nodes = this.cib.status.nodes.map((one) => (one.name === node ? { ...one, transientAttributes } : one));
    return this.commit({ ...this.cib, status: { ...this.cib.status, nodes } });
  }

  /** Lets the daemon take a step every second. */
  wait(seconds: number): this {
    for (let second = 0; second < seconds; second++) {
      this.now += 1000;
      const needed = this.procedure && factsNeeded(this.facts, this.procedure);
      const { loss, standbyProblems, ...facts } = this.facts;
      const next = decided(
        advanceReboot(
          needed === 'absence' ? { ...facts, loss, standbyProblems } : facts,
          this.machine && { ...this.machine, problems: needed === 'checks' ? standbyProblems : undefined },
        ),
      );
      if (next !== undefined) this.commit(next);
    }
    return this;
  }

  start(): this {
    return this.commit(startReboot(requestOf('n1'), this.facts));
  }

  update(restart: Restart = 'machine'): this {
    return this.start().wait(1).finishUpdate(restart);
  }

  finishUpdate(restart: Restart = 'machine'): this {
    expect(phaseOf(this.procedure)).toBe('updating');
    return this.commit(finishPhase(this.cib, this.procedure as Procedure, restart, this.now)).wait(1);
  }

  boot(): this {
    this.machine = { bootId: 'second', isClientAlive: false };
    return this;
  }
}

describe('a reboot', () => {
  test('drains the node, and restores it after the boot without a failback', () => {
    const rollout = new Rollout().update().wait(5);
    expect([phaseOf(rollout.procedure), rollout.isStandby, rollout.nodesOf('web')]).toEqual([
      'rebooting',
      true,
      ['n2'],
    ]);
    rollout.boot().wait(6);
    expect([rollout.procedure, rollout.isStandby, rollout.nodesOf('web')]).toEqual([undefined, false, ['n2']]);
  });

  test('leaves a node in standby that was in standby before', () => {
    const rollout = new Rollout(settled(edited(cluster(base), ['node standby n1']), present)).update().boot().wait(6);
    expect([rollout.procedure, rollout.isStandby]).toEqual([undefined, true]);
  });

  test('does not reboot while that would cost quorum', () => {
    const rollout = new Rollout();
    rollout.more = { loss: [noQuorum] };
    expect(phaseOf(rollout.update().wait(30).procedure)).toBe('updated');
    rollout.more = {};
    expect(phaseOf(rollout.wait(1).procedure)).toBe('rebooting');
  });

  test('keeps the turn until the replica can be promoted, and every monitor has confirmed it', () => {
    const rollout = new Rollout(cluster([...base, ...database]))
      .score('n1', 1000)
      .score('n2', 900)
      .score('n3', 800)
      .update();
    rollout.score('n1', -1000).boot().wait(30);
    expect([phaseOf(rollout.procedure), rollout.nodesOf('db')?.length]).toEqual(['syncing', 3]);
    expect(rollout.score('n1', 10).wait(10).procedure).toBeDefined();
    expect(rollout.wait(4).procedure).toBeUndefined();
  });

  test('keeps the turn until the replica is in sync, even if it has a promotion score', () => {
    const rollout = new Rollout(replicated({ n2: 'in-sync', n3: 'in-sync' })).update();
    const report = (value: string): Rollout =>
      rollout.commit(
        withAttributeUpdate(rollout.cib, { node: 'n1', values: { 'replication-db': value, 'master-db': '1' } }),
      );
    expect(phaseOf(report('catching-up').boot().wait(40).procedure)).toBe('syncing');
    expect(report('in-sync').wait(15).procedure).toBeUndefined();
  });

  test('is stopped by the DC if the node does not return', () => {
    const rollout = new Rollout().update().inject({ nodesDown: ['n1'] });
    rollout.machine = undefined;
    expect(rollout.wait(55).procedure?.failure).toBeUndefined();
    expect(rollout.wait(10).procedure?.failure).toMatch(/^n1 did not return within/);
  });

  test.each<readonly [string, MachineFacts]>([
    ['the command was killed', { bootId: 'first', isClientAlive: false }],
    ['n1 rebooted unexpectedly', { bootId: 'second', isClientAlive: true }],
  ])('stops if %s during the update, and returns the node to service', (failure, machine) => {
    const rollout = new Rollout().start().wait(1);
    rollout.machine = machine;
    expect(rollout.wait(1).procedure).toMatchObject({ failure, restoresOnline: true });
    expect([rollout.wait(1).isStandby, rollout.procedure?.failure]).toEqual([false, failure]);
  });

  test('stops if an operator ends the standby', () => {
    const rollout = new Rollout().start();
    expect(rollout.commit(edited(rollout.cib, ['node online n1'])).wait(1).procedure?.failure).toBe(
      'n1 was taken out of standby',
    );
  });

  test('gives a service back to the node if no other can run it, without updating', () => {
    const rollout = new Rollout().start();
    rollout.commit(edited(rollout.cib, ['resource ban web n2', 'resource ban web n3'])).wait(5);
    expect(rollout.procedure).toMatchObject({
      failure: 'web could not run on the other nodes',
      step: 'moving resources away',
    });
    expect(rollout.nodesOf('web')).toEqual(['n1']);
  });

  test('serves during its update if no other node can, and reboots once one is back', () => {
    const rollout = new Rollout()
      .start()
      .wait(1)
      .inject({ nodesDown: ['n2', 'n3'] });
    rollout.more = { standbyProblems: [failedCheck] };
    expect(rollout.wait(10).nodesOf('web')).toEqual([]);
    rollout.more = { loss: [noQuorum] };
    expect([rollout.wait(1).nodesOf('web'), rollout.procedure?.step]).toEqual([['n1'], 'running the update']);
    expect([rollout.finishUpdate().wait(20).nodesOf('web'), phaseOf(rollout.procedure)]).toEqual([['n1'], 'updated']);
    rollout.more = {};
    rollout.inject({ nodesUp: ['n2'] }).wait(2);
    expect([rollout.nodesOf('web'), phaseOf(rollout.procedure)]).toEqual([['n2'], 'rebooting']);
  });

  test('does not drain a third time if the second drain causes an outage', () => {
    const rollout = new Rollout()
      .start()
      .wait(1)
      .inject({ nodesDown: ['n2', 'n3'] })
      .wait(5)
      .finishUpdate()
      .wait(30);
    expect([rollout.nodesOf('web'), rollout.procedure?.failure]).toEqual([
      ['n1'],
      expect.stringContaining('could not run'),
    ]);
  });

  test('returns as a replica if the primary has lost its other one', () => {
    const rollout = new Rollout(cluster([...base, ...database])).score('n2', 900).score('n3', 800).start().wait(5);
    expect(rollout.isStandby).toBe(true);
    rollout
      .inject({ nodesDown: ['n2'] })
      .wait(1)
      .finishUpdate()
      .wait(10);
    expect([rollout.nodesOf('db')?.toSorted(), phaseOf(rollout.procedure)]).toEqual([['n1', 'n3'], 'updated']);
  });

  test('keeps the node in standby while an update that has timed out is still running', () => {
    const rollout = new Rollout().start().wait(70);
    expect([rollout.procedure?.failure, rollout.isStandby]).toEqual([expect.stringContaining('timed out'), true]);
  });

  test('is stopped only by files that began to differ during its turn, and does not lock the node out for them', () => {
    const [stale, changed] = [new Rollout(), new Rollout().update()];
    stale.more = changed.more = { standbyProblems: [drift] };
    expect(stale.update().boot().wait(20).procedure).toBeUndefined();
    expect([changed.boot().wait(20).procedure?.failure, changed.isStandby]).toEqual(['differs', false]);
  });

  test('is stopped by files that cannot be compared only if they could be before the update', () => {
    const [before, after] = [new Rollout(), new Rollout().update()];
    before.more = after.more = { standbyProblems: [{ ...drift, kind: 'unreadable', text: 'too many' }] };
    expect(before.update().boot().wait(20).procedure).toBeUndefined();
    expect(after.boot().wait(20).procedure?.failure).toBe('too many');
  });

  test.for<readonly [string, StandbyProblem]>([
    ['a file that nobody has listed', { ...drift, isUnlisted: true }],
    ['a check that fails beside a running instance', { ...failedCheck, kind: 'restart' }],
  ])('is never stopped by %s', ([, problem]) => {
    const rollout = new Rollout();
    const standbyProblems = [problem];
    expect(obstacleTo(requestOf('n1'), { ...rollout.facts, standbyProblems })).toBeUndefined();
    rollout.update().more = { standbyProblems };
    expect(rollout.boot().wait(20).procedure).toBeUndefined();
  });

  test('that failed in an earlier round is resumed without a drain if nothing is left to do, while other timers wait', () => {
    const { facts, now } = new Rollout().start().wait(1).boot().wait(2);
    const own = new TurnWaiter(requestOf('n1', { isNeeded: false }), now).decide(facts);
    expect(own.type === 'commit' && phaseOf(own.cib.status.procedure)).toBe('checking');
    expect(new TurnWaiter(requestOf('n2', { isScheduled: true }), now).decide(facts).type).toBe('wait');
  });

  describe('whose standby check fails', () => {
    function failed(): Rollout {
      const rollout = new Rollout().update().boot();
      rollout.more = { standbyProblems: [failedCheck] };
      return rollout.wait(20);
    }

    test('keeps the node in standby, and makes the other nodes give up', () => {
      const rollout = failed();
      expect([rollout.procedure?.failure, rollout.isStandby]).toEqual(['broken', true]);
      expect(new TurnWaiter(requestOf('n2'), rollout.now).decide(rollout.facts)).toMatchObject({ type: 'giveUp' });
    });

    test('does not keep the node from taking over when the others are gone', () => {
      expect(
        failed()
          .inject({ nodesDown: ['n2', 'n3'] })
          .wait(5)
          .nodesOf('web'),
      ).toEqual(['n1']);
    });

    test.each([
      ['checking', {}],
      ['draining', { command: 'node reboot --run repair' }],
    ])('is resumed with %s by %o', (phase, more) => {
      const rollout = failed();
      const decision = new TurnWaiter(requestOf('n1', { bootId: 'second', ...more }), rollout.now).decide({
        ...rollout.facts,
        standbyProblems: [],
      });
      const resumed = decision.type === 'commit' ? decision.cib.status.procedure : undefined;
      expect([phaseOf(resumed), resumed?.failure, resumed?.restoresOnline]).toEqual([phase, undefined, true]);
    });
  });
});

describe('a command that waits for the turn', () => {
  const { facts } = new Rollout();
  const soleCopyOnN3 = settled(
    withAttributeUpdate(replicated({ n1: 'broken', n2: 'broken' }), { node: 'n3', values: { 'master-db': '99' } }),
    present,
  );
  const later = (ms: number, more: Partial<ClusterFacts> = {}): ClusterFacts => ({
    ...facts,
    present: { ...present, now: present.now + ms },
    ...more,
  });

  test('lets a standby apply its backlog first, for a limited time', () => {
    const server = ['primitive db ocf:systole:mariadb op monitor interval=10s', 'clone dbs db meta promotable=true'];
    const primary = withAttributeUpdate(cluster([...base, ...server]), { node: 'n1', values: { 'master-db': '1000' } });
    const values = { 'master-db': '100', 'replication-db': 'in-sync lag=4s' };
    const cib = settled(withAttributeUpdate(primary, { node: 'n2', values }), present);
    const waiter = new TurnWaiter(requestOf('n1'), present.now);
    expect([0, 59_000, 61_000].map((ms) => waiter.decide(later(ms, { cib })))).toMatchObject([
      { type: 'wait' },
      { type: 'wait', reason: 'the replica of db on n2 is at least 4 s behind' },
      { type: 'commit' },
    ]);
  });

  test('lets nodes without services go first', () => {
    const waiter = new TurnWaiter(requestOf('n1'), present.now);
    expect([waiter.decide(facts).type, waiter.decide(later(5000)).type]).toEqual(['wait', 'commit']);
    expect(new TurnWaiter(requestOf('n2'), present.now).decide(facts).type).toBe('commit');
  });

  test.each<readonly [string, boolean, Partial<ClusterFacts>]>([
    ['without n3, n2 would have no quorum', false, { loss: [noQuorum] }],
    [
      'without n3, web could not be recovered',
      true,
      { loss: [{ kind: 'placement', text: 'web could not be recovered', fix: '' }] },
    ],
    ['n3 has the only current copy of db', true, { cib: soleCopyOnN3 }],
    ['broken', true, { standbyProblems: [failedCheck] }],
    ['differs', true, { standbyProblems: [drift] }],
    ['the cluster is busy', false, { isIdle: false }],
    ['n3 is in maintenance mode', false, { cib: edited(facts.cib, ['node maintenance n3']) }],
  ])('waits, and then times out, if %s', (reason, isForceable, more) => {
    const waiter = new TurnWaiter(requestOf('n3'), present.now);
    expect(waiter.decide(later(0, more))).toMatchObject({
      type: 'wait',
      reason: expect.stringContaining(reason) as string,
    });
    expect(waiter.decide(later(61_000, more))).toMatchObject({ type: 'giveUp', code: 'timedOut' });
    const forced = new TurnWaiter(requestOf('n3', { isForced: true }), present.now);
    forced.decide(later(0, more));
    expect(forced.decide(later(5000, more)).type).toBe(isForceable ? 'commit' : 'wait');
  });

  test('waits for an overdue procedure only as long as its own timeout', () => {
    const { cib } = new Rollout().start();
    const waiter = new TurnWaiter(requestOf('n2', { timeoutMs: 10_000 }), present.now);
    const decisions = [0, 59_000, 69_000, 71_000].map((ms) => waiter.decide(later(ms, { cib })).type);
    expect(decisions).toEqual(['wait', 'wait', 'wait', 'giveUp']);
  });

  test('gives up when the reboot before it is cancelled, and never takes over a running one', () => {
    const { cib } = new Rollout().start();
    const waiter = new TurnWaiter(requestOf('n2'), present.now);
    expect(waiter.decide(later(0, { cib })).type).toBe('wait');
    expect(waiter.decide(facts)).toMatchObject({
      type: 'giveUp',
      reason: expect.stringContaining('was cancelled') as string,
    });
    const again = new TurnWaiter(requestOf('n1', { runId: 'other' }), present.now);
    expect(again.decide(later(0, { cib })).type).toBe('giveUp');
    expect(again.decide(later(0, { cib: failProcedure(cib, cib.status.procedure as Procedure, 'x') })).type).toBe(
      'commit',
    );
  });
});

test.each([
  [true, 'r-xp 00026000 fe:01 1234       /usr/lib/x86_64-linux-gnu/libc.so.6 (deleted)'],
  [false, 'r-xp 00026000 fe:01 1234       /usr/lib/x86_64-linux-gnu/libc.so.6'],
  [true, 'r-xp 00002000 fe:01 1234       / (deleted)'],
  [false, 'rw-s 00000000 00:01 5       /var/lib/data (deleted)'],
  [false, 'r-xs 00000000 00:01 5       /memfd:jit (deleted)'],
])('a process runs replaced code (%s) if it maps %s', (isReplaced, line) => {
  expect(runsReplacedCode(`7f00-7f10 ${line}\n`)).toBe(isReplaced);
});

describe('beside a service that was already down', () => {
  const start = (resource: string) => ({ operation: 'start', resource, node: 'n2' });
  const broken = (): Rollout =>
    new Rollout(
      cluster([...base, 'primitive shop ocf:systole:dummy', 'location never shop rule -inf: defined #uname']),
    );

  test('only its own starts count as idleness', () => {
    const { cib } = broken().start();
    const behindShop = { ...start('web'), waitsFor: start('shop') };
    expect(isOnlyRetrying(cib, [start('shop')])).toBe(true);
    for (const other of [start('web'), behindShop, { ...start('shop'), operation: 'stop' }, { operation: 'reboot' }])
      expect(isOnlyRetrying(cib, [start('shop'), other])).toBe(false);
    expect(isOnlyRetrying(cib, undefined)).toBe(false);
  });

  test('its failure on the rebooted node does not stop the rollout', () => {
    const rollout = broken().update().boot().wait(1);
    expect(phaseOf(rollout.procedure)).toBe('checking');
    expect(
      rollout
        .wait(1)
        .inject({ results: ['shop_start_0@n1=1'] })
        .wait(6).procedure,
    ).toBeUndefined();
  });
});
