/** Planned work waits for the run of a job that it would interrupt, and the next run waits for that work. */
import { applyChange, type Cib, jobsOf, type JobRun, type Procedure, withProcedure } from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { interruptedRuns } from '@systole/diagnostics/outcome/interrupted-runs';
import { newProcedure, progressOf, withProgress } from '@systole/procedures/driven-record';
import type { Reply, Request } from '@systole/procedures/driven-requests';
import { Driver } from '@systole/procedures/driven/driver';
import { obstacleTo } from '@systole/procedures/reboot/start';
import { describe, expect, test } from 'vitest';
import { cluster, edited, fence, present } from '../../../status/test/resilience-support.ts';
import { isDelayed } from '../../src/jobs/delay.ts';
import { planRoll } from '../../src/steps/begin-deploy.ts';
import { kinds } from '../../src/steps/kinds.ts';
import type { ServiceMemory } from '../../src/steps/memory.ts';
import { withRollout } from '../../src/steps/rollout.ts';
import { added, service } from '../definition/support.ts';
import { decisionOf } from '../steps/volume-support.ts';

const empty = cluster([fence]);
const configuration = [
  'site --command serve --ip 10.0.0.9 --stateless',
  'wiki --command wiki --no-data',
  'payroll --command pay --schedule monthly --with site --no-data',
  'index --command index --schedule daily --with wiki --no-data',
].reduce((before, line) => added(service(line), before).configuration, empty.configuration);
const homes = ['configure location site-home site-ip 100: n1', 'configure location wiki-home wiki 100: n2'];
const idle = settled(edited({ ...empty, configuration }, homes), present);

function withRuns(cib: Cib, result?: JobRun['result']): Cib {
  const record = (id: string, node: string) => ({
    runs: [{ id, node, trigger: 'request', startedAt: 1, ...(result && { result }) } as const],
  });
  const jobs = { 'payroll-server': record('a', 'n1'), 'index-server': record('b', 'n2') };
  return { ...cib, status: { ...cib.status, jobs } };
}

const running = withRuns(idle);

test.for<[string, readonly string[]]>([
  ['node standby n1', ['payroll']],
  ['node standby n3', []],
  ['configure location away site-ip -inf: n1', ['payroll']],
  ['configure location away wiki -inf: n2', ['index']],
  ['resource stop wiki', ['index']],
  ['resource stop payroll', []],
  ['node maintenance n1', []],
])('"%s" interrupts %j', ([line, names]) => {
  expect(interruptedRuns(running, edited(running, [line]), present).map(({ job }) => job.name)).toEqual(names);
  expect(interruptedRuns(idle, edited(idle, [line]), present)).toEqual([]);
});

test('a reboot waits for the runs on its node, unless it is forced', () => {
  const obstacle = (node: string, isForced = false) =>
    obstacleTo({ node, isForced }, { cib: running, present, isIdle: true, loss: [] });
  expect(obstacle('n1')).toBe('the run of the job payroll on n1 is in progress');
  expect([obstacle('n3'), obstacle('n1', true)]).toEqual([undefined, undefined]);
});

test("a release is not installed beside a companion's run", () => {
  const plan = { service: 'site', kind: 'release', version: 'aaaaaaaaaaaa', planned: ['n1', 'n2'] } as const;
  const install = (cib: Cib, turn: string) => decisionOf(withRollout(plan, []).at(3), cib, { memory: { turn } });
  expect(install(running, 'n1')).toEqual({ isDone: false, text: 'waiting for the run of the job payroll on n1' });
  expect(install(running, 'n2')).toHaveProperty('memory.rollout.nodes', ['n2']);
  expect(install(withRuns(idle, 'succeeded'), 'n1')).toHaveProperty('memory.rollout.nodes', ['n1']);
});

describe('a deploy', () => {
  const procedureIn = ({ status }: Cib): Procedure => status.procedure ?? expect.unreachable();

  function reply(cib: Cib, request: Request): Reply {
    if (request.type === 'settle') return { settled: settled(request.cib, present) };
    const after = request.type === 'forecast' ? applyChange(cib, request.change) : undefined;
    return after?.ok === true ? { interrupted: interruptedRuns(cib, after.value, present).map(({ id }) => id) } : {};
  }

  /** Makes the moves of 25 s, in which the cluster does nothing, until the deploy has asked for its restart. */
  function driven(first: Cib, afterMs = 0): Cib {
    const driver = new Driver('n1', kinds);
    let cib = first;
    for (let ms = afterMs; ms < afterMs + 25_000 && !hasBegun(cib); ms += 500) {
      const move = driver.next({
        cib,
        present: { ...present, now: present.now + ms },
        remaining: [],
        addressOf: String,
      });
      if (move !== undefined && 'request' in move) driver.report({ key: move.key, reply: reply(cib, move.request) });
      if (move !== undefined && 'cib' in move) ({ cib } = move);
    }
    return cib;
  }

  function deploying(name: string, { isForced = false, ...more }: { isForced?: boolean; caller?: string } = {}): Cib {
    const claim = { kind: 'deploy', node: 'n1', command: 'deploy', input: planRoll(idle, present, { name }), ...more };
    const author = { runId: 'a', user: 'root', holder: 'n1', service: name, isForced };
    return driven(withProcedure(running, newProcedure(claim, author, present.now)));
  }

  const hasBegun = (cib: Cib): boolean => cib.configuration !== idle.configuration;
  const delayed = (cib: Cib, afterMs = 0): readonly string[] =>
    jobsOf(cib.configuration).flatMap((job) => (isDelayed(cib, job, 'n1', present.now + afterMs) ? job.name : []));

  test('of several services delays the runs of all of them, and of their companions', () => {
    const rollout = (name: string) => ({
      service: name,
      kind: 'release',
      version: 'a',
      planned: [],
      nodes: [],
      loading: [],
    });
    const waiting = deploying('site');
    const { awaited: _awaited, ...progress } = progressOf(procedureIn(waiting)) ?? expect.unreachable();
    const beside = (name: string): readonly string[] => {
      const memory = { rollout: rollout('site'), otherRollouts: [rollout(name)] };
      return delayed(withProcedure(waiting, withProgress(procedureIn(waiting), { ...progress, memory })));
    };
    expect(['site', 'index', 'wiki'].map(beside)).toEqual([['payroll'], ['payroll', 'index'], ['payroll', 'index']]);
  });

  test('waits for the run of a job that follows its address, and no other run begins until it has ended', () => {
    const waiting = deploying('site');
    expect([procedureIn(waiting).step, hasBegun(waiting)]).toEqual([
      'waiting for the run of the job payroll on n1',
      false,
    ]);
    expect(driven(waiting, 3_000_000)).toBe(waiting);
    const resumed = driven(withRuns(waiting, 'succeeded'), 3_000_000);
    expect([hasBegun(resumed), progressOf(procedureIn(resumed))?.rollback]).toEqual([true, undefined]);
    expect((progressOf(procedureIn(resumed))?.memory as ServiceMemory | undefined)?.roll?.request?.at).toBeGreaterThan(
      present.now + 3_000_000,
    );
    expect([delayed(waiting), delayed(resumed, 3_000_000), delayed(running)]).toEqual([['payroll'], ['payroll'], []]);
  });

  test('fails without a restart if the run does not end, and then delays no run', () => {
    const failed = driven(deploying('site'), 3_700_000);
    expect(progressOf(procedureIn(failed))?.rollback?.cause).toContain('has not ended; to interrupt it, use --force');
    expect([failed.configuration, delayed(failed, 3_700_000)]).toEqual([idle.configuration, []]);
  });

  test('is rolled back without waiting for a run, and no other run begins meanwhile', () => {
    const begun = deploying('site', { caller: 'payroll-server' });
    const { data: { caller: _caller, ...data } = {}, ...procedure } = procedureIn(begun);
    const progress = { position: 0, ...progressOf(procedureIn(begun)), rollback: { cause: 'failed', undone: 0 } };
    const failing = withProcedure(begun, withProgress({ ...procedure, data }, progress));
    const move = new Driver('n1', kinds).next({ cib: failing, present, remaining: [], addressOf: String });
    const after = move !== undefined && 'cib' in move ? move.cib : expect.unreachable();
    expect([after.configuration === begun.configuration, progressOf(procedureIn(after))?.awaited]).toEqual([
      false,
      undefined,
    ]);
    expect(delayed(failing)).toEqual(['payroll']);
  });

  test('that has failed, and waits for the operator, delays no run', () => {
    const waiting = deploying('site');
    expect(delayed(withProcedure(waiting, { ...procedureIn(waiting), failure: 'a step has failed' }))).toEqual([]);
  });

  test('that has stalled delays no run', () => {
    expect(delayed(deploying('site'), 7_200_000)).toEqual([]);
  });

  test('does not wait if it is forced, if the run has started it, or if the run would continue', () => {
    const all = [
      deploying('site', { isForced: true }),
      deploying('site', { caller: 'payroll-server' }),
      deploying('wiki'),
    ];
    expect(all.map(hasBegun)).toEqual([true, true, true]);
  });
});
