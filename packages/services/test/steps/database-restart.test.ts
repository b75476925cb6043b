/** The restart of a database and the change of its settings, with the policy engine, and with a model of the nodes. */
import { type Cib, diff, type ServerSettings, withProcedure } from '@systole/cib';
import { newProcedure, withProgress } from '@systole/procedures/driven-record';
import { stateOf } from '@systole/procedures/services';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { running } from '../../../pe/test/support/running.ts';
import { withChangedService, withNewService } from '../../src/definition/apply.ts';
import type { Definition } from '../../src/definition/options.ts';
import { newRequest, partialRequest } from '../../src/definition/request.ts';
import { definitionOf } from '../../src/definition/stored.ts';
import {
  membersOf,
  ongoingPreparation,
  preparationBefore,
  preparedDatabases,
  reportOf,
} from '../../src/preparation.ts';
import { type DatabaseRestart, databaseRestartSteps } from '../../src/steps/database-restart.ts';
import { nextRestartMove, type RunningServer } from '../../src/steps/database-restart-order.ts';
import type { ServiceMemory, ServiceStep } from '../../src/steps/memory.ts';

const nodes = ['n1', 'n2', 'n3'];
const definition: Definition = { database: 'redis', 'data-from': 'n1', standby: ['n2', 'n3'], ip: ['10.0.0.1'] };

/** Its servers reload the setting `hz`, need a restart for `databases`, and do not start with `fatal`. */
class Database {
  readonly cluster = running('');
  readonly events: string[] = [];
  /** The settings with which each server has started. */
  readonly started = new Map<string, ServerSettings>();
  memory: ServiceMemory = {};
  #input: Partial<DatabaseRestart> = {};

  constructor() {
    const request = { ...newRequest('db', definition), installation: { credentials: '/etc/db' } };
    this.cluster.load(withNewService(this.cluster.cib.configuration, request, []));
    for (const node of nodes)
      this.cluster
        .setAttribute(node, 'master-db-server', node === 'n1' ? '11' : '10')
        .setAttribute(node, 'replication-db-server', 'in-sync');
    this.cluster.settle();
  }

  get #procedure() {
    const claim = { kind: 'service-restart', node: 'n1', command: '', input: this.#input };
    return withProgress(newProcedure(claim, { runId: 'a', user: 'root', holder: 'n1' }, 0), {
      position: 0,
      memory: this.memory,
    });
  }

  get #cib(): Cib {
    return withProcedure(this.cluster.cib, this.#procedure);
  }

  /** Returns the cause of a failure. */
  run(settings?: ServerSettings): string | undefined {
    const { cib } = this.cluster;
    const after = withChangedService(
      cib.configuration,
      partialRequest('db', definition, settings ? { settings } : {}),
      [],
    );
    const input: DatabaseRestart = {
      name: 'db',
      resource: 'db-server',
      isStrict: false,
      addresses: ['db-ip'],
      timeoutMs: 60_000,
      ...(settings && { settings, change: diff(cib, { ...cib, configuration: after }) }),
    };
    this.#input = input;
    for (const step of databaseRestartSteps(input)) {
      const cause = this.#execute(step);
      if (cause === undefined) continue;
      for (const undo of step.undo ?? []) expect(this.#execute(undo)).toBeUndefined();
      return cause;
    }
    return undefined;
  }

  #execute(step: ServiceStep): string | undefined {
    if ('edit' in step) return void this.cluster.load(step.edit(this.#cib).configuration);
    let reply: { isCleaned: true } | undefined;
    for (let round = 0; round < 50 && 'decide' in step; round += 1) {
      this.#settle();
      const [cib, present] = [this.#cib, { now: this.cluster.now, timeZone: 'UTC' }];
      const situation = { cib, present, remaining: [], addressOf: () => undefined, state: stateOf(cib, present) };
      const { memory } = this;
      const decision = step.decide({
        ...situation,
        procedure: this.#procedure,
        memory,
        reply,
        lasted: () => Infinity,
        isOverdue: false,
      });
      if (decision === undefined) continue;
      if ('cause' in decision) return decision.cause;
      if ('request' in decision) {
        for (const { node } of decision.request.type === 'cleanUp' ? decision.request.targets : [])
          this.cluster.erase(node, 'db-server').setAttribute(node, 'fail-count-db-server#start_0', '0');
        reply = { isCleaned: true };
        continue;
      }
      expect(decision.warnings).toBeUndefined();
      this.memory = { ...memory, ...decision.memory };
      if (decision.cib !== undefined) this.cluster.load(decision.cib.configuration);
      if (decision.isDone) return undefined;
    }
    return 'timed out';
  }

  #settle(): void {
    const { cluster } = this;
    const [database = expect.unreachable()] = preparedDatabases(cluster.cib.configuration);
    const due = () => cluster.nextActions().filter(({ operation }) => operation !== 'notify');
    for (let [action] = due(); action !== undefined; [action] = due()) {
      const { operation, resource, node = '' } = action;
      const isStart = resource === 'db-server' && operation === 'start';
      if (isStart || operation === 'promote') this.events.push(`${operation} ${node}`);
      const { settings = {} } = (isStart ? preparationBefore(this.#cib, node, database, 'start') : undefined) ?? {};
      if (isStart) this.started.set(node, settings);
      for (const one of operation === 'promote' ? nodes : [])
        cluster.setAttribute(one, 'master-db-server', one === node ? '11' : '10');
      cluster.complete(action, 'fatal' in settings ? 1 : undefined);
    }
    for (const { node } of membersOf(this.#cib, 'db-server')) {
      const preparation = ongoingPreparation(this.#cib, node, database);
      if (preparation === undefined) continue;
      const pending = ['databases', 'fatal'].filter(
        (name) => preparation.settings?.[name] !== this.started.get(node)?.[name],
      );
      const report = reportOf(preparation, { changes: [], settings: { pending, lowered: [] } });
      cluster.setAttribute(node, '#prepared-db-server', JSON.stringify(report));
    }
  }
}

const rolled = ['start n2', 'start n3', 'promote n2', 'start n1'];

test.for([
  [undefined, rolled],
  [{ databases: '20' }, rolled],
  [{ hz: '20' }, []],
] as const)('with the settings %j, the cluster does %j', ([settings, events]) => {
  const database = new Database();
  const { constraints } = database.cluster.cib.configuration;
  expect([database.run(settings), database.events]).toEqual([undefined, events]);
  const { configuration } = database.cluster.cib;
  expect([definitionOf(configuration, 'db').settings, configuration.constraints]).toEqual([settings, constraints]);
});

test('a standby that does not start gets the previous settings, and no other server is touched', () => {
  const database = new Database();
  const { configuration } = database.cluster.cib;
  expect(database.run({ fatal: '1' })).toContain('db failed to start on n2');
  expect([database.events, database.started.get('n2')]).toEqual([['start n2', 'start n2'], {}]);
  expect(database.cluster.cib.configuration).toEqual(configuration);
});

test('no move causes an outage unless it is forced or lowers a limit, and the primary comes after the standbys', async () => {
  const names = fc.constantFrom([], ['a']);
  const server = (node: string): fc.Arbitrary<RunningServer> =>
    fc.record({
      node: fc.constant(node),
      isWorking: fc.boolean(),
      isTarget: fc.boolean(),
      isAsked: fc.boolean(),
      report: fc.option(fc.record({ pending: names, lowered: names }), { nil: undefined }),
      restarts: fc.nat(3),
    });
  const goals = fc.record({ restartsAll: fc.boolean(), isStrict: fc.boolean(), isForced: fc.boolean() });
  await fc.assert(
    fc.property(server('p'), server('a'), server('b'), goals, (primary, a, b, goal) => {
      const move = nextRestartMove(primary, [a, b], goal);
      const isReady = ({ report, restarts }: RunningServer): boolean =>
        report?.pending.length === 0 && (restarts > 0 || !goal.restartsAll);
      const [own, other] = 'node' in move && move.node === 'a' ? [a, b] : [b, a];
      const isLowered = primary.report?.lowered.length === 1;
      const allowed = {
        restartInPlace: isReady(a) && isReady(b) && (goal.isForced || isLowered),
        switch: isReady(a) && isReady(b) && own.isTarget && !isLowered,
        restart: !goal.isStrict || goal.isForced || !own.isWorking || other.isWorking || isReady(primary),
        done: [primary, a, b].every((one) => isReady(one) && one.report?.lowered.length === 0),
      };
      expect(Reflect.get(allowed, move.type) ?? true).toBe(true);
    }),
    { seed: 135, numRuns: 2000 },
  );
});
