/** The effect of each cluster option. */
import type { Backend } from '../../../packages/daemon/src/http/request/backend.ts';
import { CallerAccess } from '../../../packages/daemon/src/http/request/caller-access.ts';
import { ScriptedCluster } from '../../support/scripted-cluster.ts';
import {
  cluster,
  effect,
  type Effects,
  fencings,
  overlap,
  property,
  type Scenario,
  secondsUntil,
  service,
  web,
  when,
} from './effect.ts';
import { ticketFailover } from './ticket-failover.ts';

const afterCrash: Scenario = (setting) =>
  fencings(
    cluster(`${property(setting)}\n${web()}`)
      .powerOff('n3')
      .run(2500),
  );

const whereIsWeb: Scenario = (setting) => cluster(`${property(setting)}\n${web()}`).where('web');

const withHealth =
  (strategy: string, colour: string): Scenario =>
  (setting) =>
    cluster(`${property(`${strategy} ${setting}`)}\n${web()}`)
      .setAttribute('n3', '#health-disk', colour)
      .run(1000)
      .where('web')
      .includes('n3');

const progressive = 'node-health-strategy=progressive';

/** Two resources on n3 with slow starts. */
const startsOverlap: Scenario = (setting) =>
  overlap(
    cluster(
      `${property(setting)}\nprimitive a ${service}\nprimitive b ${service}\nlocation both { a b } inf: n3`,
      ({ action, node }) => (action === 'start' && node === 'n3' ? { durationMs: 200 } : undefined),
    )
      .callsOf('start')
      .filter(({ kind }) => kind === 'agent'),
  );

/** n3 is expected, and never starts. Returns the seconds until it is fenced. */
const coldStart: Scenario = (setting) => {
  const made = new ScriptedCluster({ absent: ['n3'] });
  made.configure(`${property(setting)}\nprimitive power stonith:fence_test`, 20_000);
  const seconds = secondsUntil(made.callsOf('reboot', 'n3'), 0);
  return seconds === undefined ? 'never' : seconds < 10 ? 'early' : 'late';
};

const dials =
  (script: string): Scenario =>
  (setting) =>
    cluster(`${property(setting)}\n${script}`).effects.some((one) => one.effect.type === 'dialRemote');

const schedules = (made: ScriptedCluster, since: number): number =>
  made.effects.filter(({ at, effect: { type } }) => type === 'schedule' && at > since).length;

export const clusterOptionEffects: Effects = {
  'fencing-enabled': effect('false', ['reboot n3'], [], afterCrash),
  'fencing-action': effect('off', ['reboot n3'], ['off n3'], afterCrash),
  'fencing-timeout': effect(
    '7s',
    60_000,
    7000,
    (setting) => cluster(property(setting)).powerOff('n3').run(2500).callsOf('reboot')[0]?.timeoutMs,
  ),
  'fencing-grace': effect('10s', ['reboot n3'], [], (setting) =>
    fencings(
      cluster(`${property(setting)}\n${web()}`)
        .isolate('n3')
        .run(6000),
    ),
  ),
  'unfenced-wait-max': effect(
    '2s',
    0,
    1,
    (setting) =>
      cluster(`${property(`fencing-enabled=false ${setting}`)}\n${web('op stop timeout=100s')}`)
        .run(3000)
        .powerOff('n3')
        .run(8000)
        .where('web').length,
  ),
  'fencing-reaction': effect('stop', 'resetSelf', 'stop', (setting) => {
    const made = new ScriptedCluster().configure(
      `${property(setting)}\nprimitive fabric stonith:fence_test meta provides=unfencing`,
    );
    made.fencesForReal = false;
    made.ask({ type: 'fence', target: 'n3', action: 'off', user: 'test' });
    return made
      .run(2000)
      .effects.find(({ node, effect: { type } }) => node === 'n3' && ['stop', 'resetSelf'].includes(type))?.effect.type;
  }),
  'fencing-max-attempts': effect('1', true, false, (setting) => {
    const made = cluster(property(setting), when('reboot', { code: 1 }));
    return (
      made
        .powerOff('n3')
        .run(8000)
        .callsOf('reboot')
        .filter(({ node }) => node === 'n1').length > 2
    );
  }),
  'fencing-watchdog-timeout': effect('4s', 0, 1, (setting) => {
    const made = new ScriptedCluster({ watchdogMs: 2000 }).configure(`${property(setting)}\n${web()}`);
    return made.powerOff('n3').run(8000).where('web').length;
  }),
  'concurrent-fencing': effect('false', true, false, (setting) => {
    const made = new ScriptedCluster({ size: 5 });
    made.conduct = when('reboot', { durationMs: 500 });
    made.configure(`${property(setting)}\nprimitive power stonith:fence_test params pcmk_action_limit=-1`);
    return overlap(made.powerOff('n4').powerOff('n5').run(4000).callsOf('reboot'));
  }),
  'priority-fencing-delay': effect('3s', ['n2', 'n3'], ['n2'], (setting) => {
    const made = cluster(`${property(setting)}\n${web('meta priority=10')}`)
      .shutDown('n1')
      .run(1000);
    made.configure('property no-quorum-policy=ignore');
    const fenced = made.isolate('n3').run(12_000).callsOf('reboot');
    return fenced.map(({ subject }) => subject).toSorted();
  }),
  'startup-fencing': effect('false', 'late', 'never', coldStart),
  'dc-deadtime': effect('5s', 'late', 'early', coldStart),
  'no-quorum-policy': effect('freeze', [], ['n3'], (setting) =>
    cluster(`${property(setting)}\n${web()}`)
      .powerOff('n1')
      .powerOff('n2')
      .run(6000)
      .where('web'),
  ),
  'ticket-lease': effect('10s', 121, 71, ticketFailover('ticket-auto=T')),
  'ticket-acquire-after': effect('5s', 121, 66, ticketFailover('ticket-auto=T')),
  'ticket-auto': effect('T', undefined, 121, ticketFailover('')),
  'maintenance-mode': effect('true', ['n3'], [], whereIsWeb),
  'stop-all-resources': effect('true', ['n3'], [], whereIsWeb),
  'stop-removed-resources': effect('false', [], ['n3'], (setting) =>
    cluster(`${property(setting)}\n${web()}`)
      .configure('delete web')
      .where('web'),
  ),
  'cancel-removed-actions': effect('false', false, true, (setting) => {
    const made = cluster(`${property(setting)}\n${web()}`).configure(
      `delete web\nprimitive web ${service}\nlocation l web 100: n3`,
    );
    const since = made.now;
    return secondsUntil(made.run(2000).callsOf('monitor', 'web'), since) !== undefined;
  }),
  'start-failure-is-fatal': effect(
    'false',
    1,
    3,
    (setting) =>
      cluster(`${property(setting)}\n${web('meta migration-threshold=3')}`, when('start web n3', { code: 1 }))
        .run(4000)
        .callsOf('start', 'web')
        .filter(({ node }) => node === 'n3').length,
  ),
  'enable-startup-probes': effect(
    'false',
    3,
    0,
    (setting) => cluster(`${property(setting)}\n${web()}`).callsOf('probe', 'web').length,
  ),
  'shutdown-lock': effect(
    'true',
    1,
    0,
    (setting) =>
      cluster(`${property(setting)}\n${web()}`)
        .shutDown('n3')
        .run(2000)
        .where('web').length,
  ),
  'shutdown-lock-limit': effect(
    '2s',
    0,
    1,
    (setting) =>
      cluster(`${property(`shutdown-lock=true ${setting}`)}\n${web()}`)
        .shutDown('n3')
        .run(5000)
        .where('web').length,
  ),
  'shutdown-escalation': effect('2s', true, false, (setting) =>
    cluster(`${property(setting)}\n${web()}`, when('stop web', { durationMs: 15_000 }))
      .shutDown('n3')
      .run(4000)
      .isUp('n3'),
  ),
  'symmetric-cluster': effect(
    'false',
    1,
    0,
    (setting) => cluster(`${property(setting)}\nprimitive web ${service}`).where('web').length,
  ),
  'placement-strategy': effect('utilization', ['n3'], [], (setting) =>
    cluster(`${property(setting)}\n${web('utilization cpu=2')}`).where('web'),
  ),
  'node-health-strategy': effect('migrate-on-red', true, false, withHealth('', 'red')),
  'node-health-base': effect('-200', ['n3'], [], (setting) =>
    cluster(`${property(`${progressive} ${setting}`)}\n${web()}`).where('web'),
  ),
  'node-health-red': effect('-1', false, true, withHealth(progressive, 'red')),
  'node-health-yellow': effect('-500', true, false, withHealth(progressive, 'yellow')),
  'node-health-green': effect('-500', true, false, withHealth(progressive, 'green')),
  'cluster-recheck-interval': effect('2s', false, true, (setting) => {
    const made = cluster(property(setting));
    const since = made.now;
    return schedules(made.run(3000), since) > 0;
  }),
  'transition-delay': effect('2s', ['n3'], [], (setting) =>
    cluster(property(setting)).run(3000).configure(web()).where('web'),
  ),
  'cluster-delay': effect('1s', false, true, (setting) => {
    const made = cluster(`${property(setting)}\n${web('op start timeout=1s')}`, when('start web n3', { isLost: true }));
    const since = made.now;
    return schedules(made.run(8000), since) > 0;
  }),
  'batch-limit': effect('1', true, false, startsOverlap),
  'node-action-limit': effect('1', true, false, startsOverlap),
  'migration-limit': effect('1', true, false, (setting) => {
    const machines = ['a', 'b'].map((id) => `primitive ${id} ${service} meta allow-migrate=true`).join('\n');
    const made = cluster(
      `${property(setting)}\n${machines}\nlocation both { a b } 100: n3`,
      when('migrate_to', { durationMs: 200 }),
    );
    return overlap(made.configure('node n3 attributes standby=on').callsOf('migrate_to'));
  }),
  'enable-acl': effect('true', true, false, (setting) => {
    const backend = { node: cluster(property(setting)).node('n1') } as Backend;
    const access = new CallerAccess(backend, { user: 'guest', groups: [], isPrivileged: false });
    return access.whyNot({ type: 'all', right: 'write', what: 'stop the cluster' }) === undefined;
  }),
  'systole-remote-nodes': effect('false', true, false, dials('primitive r1 ocf:pacemaker:remote')),
  'systole-guest-nodes': effect('true', false, true, dials(`primitive vm ${service} meta remote-node=g1`)),
  'systole-bundles': effect(
    'false',
    true,
    false,
    dials(`primitive inside ${service}\nbundle box podman image=x primitive inside`),
  ),
  'cluster-name': effect('east', ['n3'], [], (setting) =>
    cluster(`${property(setting)}\n${web()}\nlocation not-east web rule -inf: #cluster-name eq east`).where('web'),
  ),
};
