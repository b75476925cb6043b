/** The plan and the steps of `service restore --replace`, and what a disaster recovery does with a volume. */
import type { WaitingAction } from '@systole/api';
import {
  awaitingRestoreMetaName,
  type BackupReport,
  type Cib,
  copyRecordOf,
  emptyCopyRecord,
  nodeFacts,
  unconditionalValues,
  withCopiesInStatus,
  withCopyRecord,
} from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import type { Action, Situation } from '@systole/procedures/driven-steps';
import { expect, test } from 'vitest';
import { readChange } from '../../../cli/src/commands/service/request.ts';
import { cluster, edited, fence, present } from '../../../status/test/resilience-support.ts';
import { targetNamed } from '../../src/backups/request.ts';
import { heldServices } from '../../src/backups/targets.ts';
import { backedUpVolumes, omittedDirectories, replicationCommand, withoutVolume } from '../../src/volume/recovery.ts';
import { definitionOf } from '../../src/definition/stored.ts';
import type { ServiceMemory } from '../../src/steps/memory.ts';
import { restoreSteps, type ServiceRestore } from '../../src/steps/restore.ts';
import { withVolume } from '../../src/volume/definition.ts';
import { added, service } from '../definition/support.ts';
import { planOf } from '../planning/support.ts';
import { decisionOf, volume } from '../steps/volume-support.ts';

const location = '/mnt/backup';
const now = present.now / 1000;
const withValue = (cib: Cib, node: string, name: string, value: string): Cib =>
  withAttributeUpdate(cib, { node, values: { [name]: value } });

/** Its primary is on n1. `shop` needs it. */
function database(agent: string, meta = ''): Cib {
  const base = cluster([
    fence,
    `primitive db-server ocf:systole:${agent}`,
    `clone db db-server meta promotable=true backup=${location} ${meta}`,
    'primitive shop systemd:shop',
  ]);
  const scored = ['n1', 'n2', 'n3'].reduce(
    (cib, node, index) => withValue(cib, node, 'master-db-server', String(900 - index)),
    base,
  );
  const record = { ...emptyCopyRecord, copies: { n1: 'primary', n2: 'current' } } as const;
  return withCopyRecord(withCopiesInStatus(settled(scored, present)), 'db-server', record);
}

const [redis, postgresql] = [database('redis'), database('pgsql')];

const stepsOn = (cib: Cib, more: Partial<ServiceRestore> = {}) =>
  restoreSteps({
    restoration: { id: 'ID', target: targetNamed(cib, 'db') },
    node: 'n1',
    standbys: ['n2'],
    addresses: [],
    service: { name: 'db', primitives: ['db-server'] },
    wasStopped: false,
    dependents: [{ name: 'shop', primitives: ['shop'] }],
    ...more,
  });

/** The CIB after each edit. */
function editsOf(actions: readonly Action<ServiceMemory>[], first: Cib): readonly Cib[] {
  let cib = first;
  return actions.flatMap((action) => ('edit' in action ? (cib = action.edit(cib)) : []));
}

const stoppedIn = ({ configuration }: Cib): readonly string[] =>
  configuration.resources.flatMap(({ id, meta }) =>
    unconditionalValues(meta).get('target-role') === 'Stopped' ? id : [],
  );

test('the database starts before the services that need it, and no longer awaits its restore', () => {
  const held = database('redis', `${awaitingRestoreMetaName}=true`);
  const edits = editsOf(stepsOn(held), held);
  expect(edits.map(stoppedIn)).toEqual([['db', 'shop'], ['shop'], []]);
  expect(edits.map(({ configuration }) => heldServices(configuration))).toEqual([['db'], [], []]);
});

test.for([false, true])('a rollback starts the database only if it was running: stopped %s', (wasStopped) => {
  const steps = stepsOn(redis, { wasStopped });
  const stop = steps.find((step) => 'edit' in step) ?? expect.unreachable();
  expect(editsOf([stop, ...(stop.undo ?? [])], redis).map(stoppedIn)[1]).toEqual(wasStopped ? ['db'] : []);
  expect(steps[0]?.undo).toMatchObject([{ task: { name: 'backup-unstage' } }]);
});

test('the data is exchanged only after everything has stopped, and that is not rolled back', () => {
  const steps = stepsOn(redis);
  const index = steps.findIndex((step) => 'task' in step && step.task.name === 'backup-install');
  const wait = steps[index - 1] ?? expect.unreachable();
  const isOver = (...stopped: readonly string[]): unknown => {
    const cib = settled(
      edited(
        redis,
        stopped.map((name) => `resource stop ${name}`),
      ),
      present,
    );
    return 'until' in wait && wait.until({ cib, present, remaining: [] } as unknown as Situation, undefined as never);
  };
  expect([isOver('shop'), isOver('db'), isOver('db', 'shop')]).toEqual([false, false, true]);
  expect(steps.findIndex(({ remains }) => remains !== undefined)).toBe(index);
});

test('no standby can be promoted over the restored data, and those of PostgreSQL are rebuilt afterwards', () => {
  const recordsOn = (cib: Cib) =>
    editsOf(stepsOn(cib), cib)
      .slice(1)
      .map((one) => copyRecordOf(one, 'db-server'));
  expect(recordsOn(postgresql).map(({ copies, requests }) => [copies, requests])).toEqual([
    [{ n2: 'held' }, { n1: 'promote' }],
    [{}, { n1: 'promote', n2: 'rejoin' }],
  ]);
  const elected = { ...copyRecordOf(redis, 'db-server'), requests: { n1: 'promote' } };
  expect(recordsOn(redis)).toEqual([elected, elected]);
});

test('the database is stopped only after its last changes have been uploaded, or that has failed', () => {
  const step = stepsOn(redis)[1];
  const upload = { service: 'db', until: now };
  const decide = (report: Partial<BackupReport>, isOverdue = false) => {
    const text = JSON.stringify({ location, periods: [{ from: 0, to: now - 1 }], ...report });
    return decisionOf(step, withValue(redis, 'n1', `${nodeFacts.backup.name}db`, text), {
      memory: { upload },
      isOverdue,
    });
  };
  expect(decisionOf(step, redis)).toEqual({ isDone: false, memory: { upload } });
  expect(decide({})).toBeUndefined();
  expect(decide({ periods: [{ from: 0, to: now }] })).toEqual({ isDone: true });
  expect(decide({ needsBackup: 'gap' })).toEqual({ isDone: true });
  expect(decide({ problem: 'it is full' })).toEqual({
    isDone: true,
    warnings: [expect.stringContaining('it is full')],
  });
  expect(decide({}, true)).toEqual({ isDone: true, warnings: [expect.stringContaining('timed out')] });
  expect(decisionOf(stepsOn(redis, { node: 'n2' })[1], redis)).toEqual({ isDone: true });
});

test('a service that does not start again is a warning, once the cluster has given up', () => {
  const [step, stopped] = [stepsOn(redis).at(-1), settled(edited(redis, ['resource stop shop']), present)];
  const starting = { remaining: [{ resource: 'shop' } as WaitingAction] };
  expect(decisionOf(step, redis)).toEqual({ isDone: true });
  expect([decisionOf(step, stopped, starting), decisionOf(step, stopped, { lasted: () => 0 })]).toEqual([
    undefined,
    undefined,
  ]);
  expect(decisionOf(step, stopped)).toEqual({
    isDone: true,
    warnings: [expect.stringContaining('shop has not started')],
  });
});

test('a restore is refused if a standby could not keep its data, and otherwise waits for the standbys', () => {
  const base = cluster([fence]);
  const request = service(`db --database redis --ip 10.0.0.100/24 --data-from n1 --standby n2 --backup ${location}`);
  const configured = { ...base, configuration: added(request, base.configuration).configuration };
  const cib = settled(withValue(configured, 'n1', 'master-db-server', '900'), present);
  const plan = (...names: readonly string[]) =>
    planOf(withValue(cib, 'n2', 'db-server-kept', ['1', ...names.map((name) => `/redis/systole-${name}`)].join(':')), {
      verb: 'restore',
      name: 'db',
      commandLine: 'service restore db --replace',
      isForced: true,
    });
  expect(plan('kept-1Z', 'kept-2Z', 'last-failover').work).toMatchObject({ report: { standbys: { nodes: ['n2'] } } });
  expect(() => plan('kept-1Z', 'kept-2Z', 'kept-3Z')).toThrow(/on n2: rm -r \/redis\/systole-kept-1Z$/u);
});

test('without its disks, a service on a volume is restored as one with local data, and can be replicated again', () => {
  const base = cluster([fence]).configuration;
  const withOptions = (options: string) =>
    added(service(`wiki --command run --ip 10.0.0.100/24 --backup ${location} ${options}`), base).configuration;
  const saved = withVolume(withOptions('--local-data --data-from n2'), { ...volume, strict: true, encrypt: false });
  const found = backedUpVolumes(saved)[0] ?? expect.unreachable();
  const [restored, local] = [
    withoutVolume(saved, found, 'n1'),
    withOptions('--local-data --data-from n1 --backup-path /srv/wiki'),
  ];
  expect(definitionOf(restored, 'wiki')).toEqual(definitionOf(local, 'wiki'));
  expect(restored.constraints.map(({ id }) => id)).toEqual(local.constraints.map(({ id }) => id));
  expect(targetNamed({ configuration: restored }, 'wiki')).toMatchObject({ paths: ['/srv/wiki'], mounts: [] });
  expect([['/srv'], ['/srv/wiki/dumps']].map((paths) => omittedDirectories({ ...found, paths }))).toEqual([
    [],
    ['/srv/wiki'],
  ]);
  const command = replicationCommand(found);
  expect(command).toBe(
    'systole service set wiki --data /srv/wiki --disk n1=DEVICE --disk n2=DEVICE --strict --no-encrypt',
  );
  expect(() => readChange(command.replaceAll('DEVICE', '/dev/vdb').split(' ').slice(3))).not.toThrow();
});
