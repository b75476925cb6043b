/** Every driven procedure loses a node permanently, at each action of its steps and of its rollback. */
import {
  type Cib,
  hasEnded,
  nodeFacts,
  type Procedure,
  rotationMetaName,
  unconditionalValues,
  volumesOf,
  withProcedure,
  withSoleCopy,
} from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { inputOf, newProcedure, type Progress, progressOf, withProgress } from '@systole/procedures/driven-record';
import type { Reply, Request } from '@systole/procedures/driven-requests';
import type { Action } from '@systole/procedures/driven-steps';
import { actionAt } from '@systole/procedures/driven/advance';
import { Driver } from '@systole/procedures/driven/driver';
import { failProcedure } from '@systole/procedures/record';
import { stateOf } from '@systole/procedures/services';
import { describe, expect, test } from 'vitest';
import { cancelIn, type Cluster, without } from '../../../procedures/test/lost-node-support.ts';
import { names, present } from '../../../status/test/resilience-support.ts';
import { nodesOf } from '../../src/steps/copies.ts';
import { kinds } from '../../src/steps/kinds.ts';
import { type Sample, samples } from './procedure-samples.ts';

const tickMs = 20_000;
/** Longer than any sequence of timeouts in the samples. */
const ticksMax = 40;

const procedureIn = ({ status }: Cib): Procedure => status.procedure ?? expect.unreachable();
const progressIn = (cib: Cib): Progress => progressOf(procedureIn(cib)) ?? expect.unreachable();
const hasBan = ({ configuration }: Cib): boolean => configuration.constraints.some(({ id }) => id === 'pin');

function actionIn(cib: Cib): Action | undefined {
  const procedure = procedureIn(cib);
  return actionAt(kinds.stepsOf(procedure.kind, inputOf(procedure), procedure.holder) ?? [], progressIn(cib));
}

/** The daemons of the online nodes. Every task succeeds, and the cluster reacts to each change immediately. */
class Daemons implements Cluster {
  cib: Cib;
  now = present.now;
  readonly lost: string | undefined;
  /** The CIB after each commit. */
  readonly history: Cib[] = [];
  readonly #drivers: ReadonlyMap<string, Driver>;

  constructor(cib: Cib, lost?: string) {
    this.cib = cib;
    this.lost = lost;
    this.#drivers = new Map(names.filter((name) => name !== lost).map((name) => [name, new Driver(name, kinds)]));
  }

  get isOver(): boolean {
    return this.cib.status.procedure === undefined || hasEnded(this.cib.status.procedure);
  }

  /** The procedure waits for an action that only the lost node can execute. */
  get isBlocked(): boolean {
    return !this.isOver && actionIn(this.cib)?.node === this.lost && procedureIn(this.cib).node === this.lost;
  }

  readonly tick = (): void => {
    this.now += tickMs;
    while (!this.isOver && this.#drivers.values().some((driver) => this.#move(driver)));
  };

  run(): this {
    for (let ticks = 0; ticks < ticksMax && !this.isOver && !(ticks > 0 && this.isBlocked); ticks++) this.tick();
    return this;
  }

  #move(driver: Driver): boolean {
    const { cib, now } = this;
    const next = driver.next({ cib, present: { ...present, now }, remaining: [], addressOf: (node) => node });
    if (next === undefined) return false;
    if ('cib' in next) {
      const isChanged = next.cib.configuration !== cib.configuration;
      this.history.push(
        (this.cib = isChanged ? this.#prepared(settled(this.#synchronized(next.cib), present)) : next.cib),
      );
    } else driver.report({ key: next.key, ...('request' in next && { reply: this.#reply(next.request) }) });
    return true;
  }

  /** While no node is lost, a new volume's second copy is complete immediately. */
  #synchronized(cib: Cib): Cib {
    const volumes = this.lost === undefined ? volumesOf(cib.configuration) : [];
    return volumes.reduce((before, volume) => withSoleCopy(before, volume, undefined), cib);
  }

  /** The online nodes report the passwords of a rotation. */
  #prepared(cib: Cib): Cib {
    const [rotation] = cib.configuration.resources.flatMap(
      ({ meta }) => unconditionalValues(meta).get(rotationMetaName) ?? [],
    );
    if (rotation === undefined) return cib;
    const values = { [`${nodeFacts.preparation.name}db`]: JSON.stringify({ moment: 'standby', rotation }) };
    return this.#drivers.keys().reduce((reported, node) => withAttributeUpdate(reported, { node, values }), cib);
  }

  #reply(request: Request): Reply {
    if (request.type === 'settle') return { settled: settled(request.cib, present) };
    const surveys = [...this.#drivers.keys()].map((node) => ({ node, isBusy: false, listeners: [] }));
    return { surveys, logs: [], isCleaned: true };
  }
}

/** The CIB at each action of the steps, and of a rollback from the last step that can be undone. */
function statesOf({ kind, cib, input }: Sample): readonly Cib[] {
  const claim = { kind, node: 'n1', command: kind, input };
  const begun = withProcedure(cib, newProcedure(claim, { runId: 'a', user: 'root', holder: 'n1' }, present.now));
  const historyFrom = (start: Cib): readonly Cib[] =>
    new Daemons(start).run().history.filter((one) => !hasEnded(procedureIn(one)));
  const forward = historyFrom(begun);
  const last = forward.findLast((one) => procedureIn(one).data?.['remains'] === undefined);
  const cancelled = last && withProgress(procedureIn(last), { ...progressIn(last), isCancelled: true });
  const all = [...forward, ...(last === undefined ? [] : historyFrom(withProcedure(last, cancelled)))];
  const keyOf = (one: Cib): string => `${progressIn(one).position} ${progressIn(one).rollback?.undone}`;
  // Each state gets the full timeout of its action.
  const renewed = (one: Cib): Cib => withProcedure(one, { ...procedureIn(one), deadline: present.now / 1000 + 90 });
  return [...new Map(all.map((one) => [keyOf(one), renewed(one)])).values()];
}

describe.for(samples)('$kind', (sample) => {
  const states = statesOf(sample);
  const cases = states.flatMap((cib) =>
    [...new Set(['n1', actionIn(cib)?.node ?? 'n1'])].map((lost) => ({
      cib: settled(without(cib, lost), present),
      lost,
      name: `${lost} is lost while ${procedureIn(cib).step}`,
    })),
  );

  test('is continued up to an action of the lost node, and keeps no ban', () => {
    const reached = new Set(states.map((cib) => progressIn(cib).position)).size;
    expect(reached).toBe(kinds.stepsOf(sample.kind, sample.input, 'n1')?.length);
    for (const { cib, lost, name } of cases) {
      const daemons = new Daemons(cib, lost).run();
      // The rollback of `service add` waits for the only node that ran the service before.
      const awaitsOnlyCopy = procedureIn(daemons.cib).step === 'rolling back: starting wiki.service on n1';
      expect(daemons.isOver || daemons.isBlocked || awaitsOnlyCopy, name).toBe(true);
      expect(hasBan(daemons.cib), name).toBe(false);
    }
  });

  test('is cancelled, or the command says how to abandon it', () => {
    for (const { cib, lost, name } of cases) {
      const daemons = new Daemons(cib, lost);
      const output = cancelIn(daemons, false);
      if (daemons.cib.status.procedure !== undefined) expect(output, name).toContain('systole --force cluster cancel');
      expect(hasBan(daemons.cib), name).toBe(false);
    }
  });

  test('is ended by one forced cancellation', () => {
    for (const { cib, lost, name } of cases) {
      const daemons = new Daemons(cib, lost);
      cancelIn(daemons, true);
      expect([daemons.cib.status.procedure, hasBan(daemons.cib)], name).toEqual([undefined, false]);
    }
  });

  const banned = cases.filter(({ cib, lost }) => lost === 'n1' && hasBan(cib));
  if (banned.length === 0) return;

  test('lets the service fail over, even if the procedure has failed', () => {
    for (const { cib, name } of banned.filter((one) => (progressIn(one.cib).rollback?.undone ?? 0) === 0)) {
      const daemons = new Daemons(cib, 'n1');
      daemons.tick();
      expect(nodesOf(stateOf(daemons.cib, present), 'wiki'), name).toEqual(['n2']);
    }
    for (const { cib, name } of banned) {
      const daemons = new Daemons(failProcedure(cib, procedureIn(cib), 'refused'), 'n1');
      daemons.tick();
      expect([hasBan(daemons.cib), procedureIn(daemons.cib).failure], name).toEqual([false, 'refused']);
    }
  });
});
