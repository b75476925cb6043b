/** The effect of each meta attribute of resources and alerts, each operation attribute and each node attribute. */
import { recoveryClass, servicesOfConfiguration, interruptedOnceIn, versionsOf } from '@systole/cib';
import { unitServices } from '@systole/diagnostics/findings/service-units';
import { inspectUnits } from '@systole/diagnostics/findings/unit-facts';
import { unitHazards } from '@systole/diagnostics/findings/unit-hazards';
import { backupTargets, heldServices } from '@systole/services/backups/targets';
import { preparedDatabases } from '@systole/services/preparation';
import { serviceData } from '@systole/services/state/service-data';
import { LocalStandbyChecks } from '../../../packages/daemon/src/host/readiness/local-standby-checks.ts';
import { configured } from '../../../packages/diagnostics/test/support.ts';
import { launchByFork } from '../../../packages/linux/src/processes/launch.ts';
import { probedServices } from '../../../packages/node/src/probes/probed-services.ts';
import { loaded } from '../../../packages/services/test/definition/support.ts';
import { readCib } from '../../../packages/status/src/status-report.ts';
import {
  factsOf,
  fence,
  present,
  cluster as settledCluster,
} from '../../../packages/status/test/resilience-support.ts';
import { fastWiki } from '../../support/fast-failover.ts';
import type { ScriptedCluster } from '../../support/scripted-cluster.ts';
import { configuredServices } from '@systole/machine/units/configured-services';
import {
  cluster,
  effect,
  type Effects,
  fencings,
  meta,
  overlap,
  type Scenario,
  secondsUntil,
  service,
  web,
  when,
} from './effect.ts';

const whereIsWeb: Scenario = (setting) => cluster(web(meta(setting))).where('web');

const clone = (setting: string, id = 'web'): string =>
  `primitive ${id} ${service}\nclone ${id}-clone ${id} ${meta(setting)}`;

const instances =
  (base: string): Scenario =>
  (setting) =>
    cluster(clone(`${base} ${setting}`)).where('web').length;

const promoted =
  (base: string): Scenario =>
  (setting) =>
    cluster(`${clone(`${base} ${setting}`)}\nlocation lead web-clone rule role=Promoted 100: defined #uname`)
      .where('web')
      .filter((node) => node.endsWith('*')).length;

const slowStarts = when('start web', { durationMs: 200 });

/** `web` dies on n3, and the cluster gets `ms` to react. */
const afterFailure = (made: ScriptedCluster, ms = 2500): ScriptedCluster => made.setRunning('web', 'n3', false).run(ms);

const guest = (setting: string): ScriptedCluster =>
  cluster(`property systole-guest-nodes=true\nprimitive vm ${service} ${meta(setting)}`);

const dialled =
  (base: string): Scenario =>
  (setting) =>
    guest(`${base} ${setting}`).effects.flatMap(({ effect: one }) =>
      one.type === 'dialRemote' ? `${one.server}:${one.port}` : [],
    )[0];

/** The failures and files that n1 reports for `web`, which runs on n3. */
const standbyResults: Scenario = async (setting) => {
  const { cib } = cluster(web(meta(setting)));
  const checks = new LocalStandbyChecks({
    agentState: undefined,
    self: 'n1',
    cib: () => cib,
    present: () => present,
    key: () => Promise.resolve({ id: 1, secret: new Uint8Array(32) }),
    launch: launchByFork,
  });
  return (await checks.fresh()).results.flatMap(
    ({ failure, files = [] }) => failure?.text ?? files.map(({ path }) => path),
  );
};

/** The service of an address that a hand-written constraint ties to a clone. */
function ownerOfAddress(cloneSetting: string, addressSetting: string): string | undefined {
  const configuration = configured(`primitive app systemd:shop
clone shop app ${meta(cloneSetting)}
primitive ip ocf:systole:vip params ip=10.0.0.100 ${meta(addressSetting)}
colocation tie 1000: ip shop`);
  return servicesOfConfiguration(configuration).find(({ ids }) => ids.includes('ip'))?.name;
}

const version = '0123456789ab';
const startsOfWeb = (setting: string): number => cluster(web(meta(setting))).callsOf('start', 'web').length;

/** What the nodes prepare for a database with this setting on its server and its clone. */
const prepared = (setting: string) =>
  preparedDatabases(
    configured(
      `primitive db ocf:systole:pgsql params node_list="n1 n2" ${meta(setting)}\nclone dbs db ${meta(`promotable=true ${setting}`)}`,
    ),
  )[0];

export const resourceMetaEffects: Effects = {
  'health-check': effect('true', ['n3'], [], (setting) =>
    cluster(
      `${web(meta(setting))}\nprimitive next ${service}\ngroup both web next`,
      when('health-check web', { durationMs: 4000 }),
    ).where('next'),
  ),
  'health-check-timeout': effect(
    '2s',
    '5000',
    '2000',
    (setting) => cluster(web(meta(`health-check=true ${setting}`))).callsOf('health-check')[0]?.values['timeoutMs'],
  ),
  'health-check-tolerance': effect('1min', true, false, (setting) => {
    const made = cluster(web(meta(`health-check=true ${setting}`)));
    made.conduct = when('health-check web', { code: 100 });
    return made.run(5000).callsOf('stop').length > 0;
  }),
  'role-check': effect(
    'true',
    ['on n2, check primary failed: no', 'on n3, check primary failed: no'],
    [],
    (setting) => {
      const made = cluster(`primitive primary ocf:systole:check params run=true\nclone all primary ${meta(setting)}`);
      made.setAttribute('n1', 'primary', '1');
      for (const node of ['n2', 'n3'])
        made.setAttribute(node, 'primary', '0').setAttribute(node, '#check-primary', 'failed no');
      return readCib(made.cib, { isQuorate: true, dc: 'n1', at: present.now, timeZone: 'UTC' }).messages.map(
        ({ text }) => text,
      );
    },
  ),
  'client-probes': effect('false', ['shop'], [], (setting) => {
    const address = 'primitive ip ocf:systole:vip params ip=10.0.0.100';
    const { cib } = cluster(`${address}\nprimitive app systemd:shop\ngroup shop ip app ${meta(setting)}`);
    return probedServices(cib.configuration).map(({ name }) => name);
  }),
  'fast-failover': effect('1s', 'exclusive', 'leased', (setting) =>
    recoveryClass(configured(fastWiki.replace('meta fast-failover=1s', meta(setting))), 'wiki-server'),
  ),
  'systole-service': effect('shop', 'ip', 'shop', (setting) =>
    ownerOfAddress('systole-service=shop systole-role=main', `systole-role=address ${setting}`),
  ),
  'systole-role': effect('main', 'shop', 'ip', (setting) => ownerOfAddress(`systole-service=shop ${setting}`, '')),
  'systole-definition': effect(
    'units=a.service',
    ['b.service'],
    ['a.service'],
    (setting) => loaded(configured(`primitive web systemd:b ${meta(setting)}`), 'web').stored.units,
  ),
  'systole-defaults': effect('start=5min', '5min', undefined, (setting) => {
    const text = `primitive web systemd:b ${meta(setting)} systole-definition=units=b.service op start timeout=5min`;
    return loaded(configured(text), 'web').current['start-timeout'];
  }),
  'systole-unchecked': effect(
    'n3',
    undefined,
    ['n3'],
    (setting) => configuredServices(configured(web(meta(setting)))).find(({ id }) => id === 'web')?.uncheckedOn,
  ),
  allow: effect('10.0.0.0/8', [], ['10.0.0.0/8'], (setting) => prepared(setting)?.allow),
  databases: effect('shop', [], ['shop'], (setting) => prepared(setting)?.databases),
  'systole-rotation': effect('a', undefined, 'a', (setting) => prepared(setting)?.rotation?.used),
  'server-settings': effect('work_mem=9MB', undefined, '9MB', (setting) => prepared(setting)?.settings?.['work_mem']),
  'read-address': effect('true', ['n2'], ['n3'], (setting) =>
    cluster(
      `${web()}\nprimitive reads ${service} ${meta(setting)}\nlocation there reads 1000: n2\ncolocation with inf: reads web`,
    ).where('web'),
  ),
  backup: effect(
    '/mnt/b',
    undefined,
    '/mnt/b',
    (setting) => backupTargets(configured(web(meta(setting))))[0]?.location,
  ),
  'backup-keep': effect(
    '1h',
    14 * 86_400_000,
    3_600_000,
    (setting) => backupTargets(configured(web(meta(`backup=/mnt/b ${setting}`))))[0]?.keepMs,
  ),
  'backup-paths': effect(
    '/srv',
    [],
    ['/srv'],
    (setting) => backupTargets(configured(web(meta(`backup=/mnt/b ${setting}`))))[0]?.paths,
  ),
  'systole-awaiting-restore': effect('true', [], ['web'], (setting) => heldServices(configured(web(meta(setting))))),
  'systole-files': effect('/etc/web', undefined, { files: version }, (setting) =>
    versionsOf(configured(web(meta(`systole-files-version=${version} ${setting}`)))).get('web'),
  ),
  // No node reports that it has the version.
  'systole-files-version': effect(version, 1, 0, (setting) => startsOfWeb(`systole-files=/etc/web ${setting}`)),
  'systole-release': effect(version, 1, 0, startsOfWeb),
  'systole-unfinished-once': effect('n2', [], [{ service: 'web', node: 'n2' }], (setting) =>
    interruptedOnceIn(cluster(web(meta(setting))).cib),
  ),
  'prevent-external-start': effect('false', [], ['boot'], async (setting) => {
    const services = unitServices(cluster(`primitive shop systemd:shop ${meta(setting)}`).cib, 'n1', present);
    const units = await inspectUnits(['shop.service'], () =>
      Promise.resolve('LoadState=loaded\nUnitFileState=enabled'),
    );
    return unitHazards(services, units, true).map(({ kind }) => kind);
  }),
  'data-storage': effect('none', 'local', 'none', (setting) => {
    const found = { resource: 'web', directories: [{ path: '/srv/web', storage: 'local', isInUse: true }] } as const;
    return serviceData(cluster(web(meta(setting))).cib.configuration, 'web', [found])?.storage;
  }),
  'data-node': effect('n1', ['n3'], ['n1'], whereIsWeb),
  'data-mounts': effect('/srv', false, true, (setting) =>
    cluster(web(meta(setting)))
      .callsOf('start', 'web')
      .some(({ values }) => values['mounts'] === '/srv'),
  ),
  'standby-check': effect('false', [], ['exit status 1'], standbyResults),
  'standby-files': effect('/dev/null', [], ['/dev/null'], standbyResults),
  'standby-files-exclude': effect('/dev/null', ['/dev/null'], [], (setting) =>
    standbyResults(`standby-files=/dev/null ${setting}`),
  ),
  'target-role': effect('Stopped', ['n3'], [], whereIsWeb),
  'is-managed': effect('false', ['n3'], [], whereIsWeb),
  maintenance: effect('true', ['n3'], [], whereIsWeb),
  priority: effect('10', [], ['n3'], (setting) =>
    cluster(
      `property placement-strategy=utilization\nnode n3 utilization cpu=1
       primitive other ${service} utilization cpu=1 meta priority=5\n${web(`utilization cpu=1 ${meta(setting)}`)}`,
    ).where('web'),
  ),
  'resource-stickiness': effect('500', ['n1'], ['n3'], (setting) =>
    cluster(web(meta(setting)))
      .configure('location better web 200: n1')
      .where('web'),
  ),
  'migration-threshold': effect('1', true, false, (setting) =>
    afterFailure(cluster(web(meta(setting))))
      .where('web')
      .includes('n3'),
  ),
  'self-healing': effect('true', true, false, (setting) =>
    afterFailure(afterFailure(afterFailure(cluster(web(meta(setting))))))
      .where('web')
      .includes('n3'),
  ),
  'failure-timeout': effect('2s', false, true, (setting) =>
    afterFailure(cluster(web(meta(`migration-threshold=1 ${setting}`))), 6000)
      .where('web')
      .includes('n3'),
  ),
  'multiple-active': effect('block', ['n3'], ['n1', 'n2'], (setting) =>
    cluster('')
      .setRunning('web', 'n1', true)
      .setRunning('web', 'n2', true)
      .configure(web(meta(setting)))
      .where('web'),
  ),
  requires: effect(
    'quorum',
    0,
    1,
    (setting) =>
      cluster(web(meta(setting)), when('reboot', { isLost: true }))
        .powerOff('n3')
        .run(3000)
        .where('web').length,
  ),
  critical: effect('false', false, true, (setting) =>
    afterFailure(
      cluster(
        `primitive db ${service}\nlocation db-on-n3 db 100: n3
         ${web(meta(`migration-threshold=1 ${setting}`))}\ncolocation together inf: web db`,
      ),
    )
      .where('db')
      .includes('n3'),
  ),
  'allow-duplicates': effect(
    'true',
    0,
    1,
    (setting) =>
      cluster(web(meta(setting)), when('reboot', { code: 1 }))
        .powerOff('n3')
        .run(4000)
        .where('web').length,
  ),
  'allow-migrate': effect(
    'true',
    0,
    1,
    (setting) =>
      cluster(web(meta(setting)))
        .configure('location better web 200: n1')
        .callsOf('migrate_to').length,
  ),
  'allow-unhealthy-nodes': effect('true', false, true, (setting) =>
    cluster(`property node-health-strategy=migrate-on-red\n${web(meta(setting))}`)
      .setAttribute('n3', '#health-disk', 'red')
      .run(1000)
      .where('web')
      .includes('n3'),
  ),
  collocated: effect('false', true, false, (setting) => {
    const made = cluster(
      `primitive a ${service}\nprimitive b ${service}\ngroup g a b ${meta(setting)}\nlocation la a 100: n1\nlocation lb b 100: n2`,
    );
    return made.where('a')[0] === made.where('b')[0];
  }),
  provides: effect(
    'unfencing',
    0,
    3,
    (setting) => cluster(`primitive fabric stonith:fence_test ${meta(setting)}\n${web()}`).callsOf('on').length,
  ),
  'clone-max': effect('2', 3, 2, instances('')),
  'clone-min': effect(
    '3',
    1,
    0,
    (setting) =>
      cluster(
        `${clone(setting, 'db')}\nlocation not-n1 db-clone -inf: n1\n${web()}\norder db-first Mandatory: db-clone web`,
      ).where('web').length,
  ),
  'clone-node-max': effect('2', 3, 6, instances('clone-max=6 globally-unique=true')),
  'globally-unique': effect('false', 6, 3, instances('clone-max=6 clone-node-max=2')),
  // The shell adds interleave=true to a new clone.
  interleave: effect('false', 1, 3, (setting) => {
    const db = `primitive db ${service} op monitor interval=1s\nclone db-clone db`;
    const made = cluster(`${db}\n${clone(setting)}\norder db-first Mandatory: db-clone web-clone`);
    return made.setRunning('db', 'n3', false).run(2500).callsOf('stop', 'web').length;
  }),
  'hot-standby': effect('true', true, false, (setting) => {
    const address = `primitive address ${service}\ncolocation follows inf: address web-clone`;
    const made = cluster(
      `primitive web ${service} op monitor interval=1s\nclone web-clone web ${meta(setting)}\n${address}`,
    );
    const [holder = ''] = made.where('address');
    return made.setRunning('web', holder, false).run(2500).where('address').includes(holder);
  }),
  notify: effect('true', false, true, (setting) => cluster(clone(setting)).callsOf('notify').length > 0),
  ordered: effect('true', true, false, (setting) =>
    overlap(cluster(clone(setting), slowStarts).callsOf('start', 'web')),
  ),
  promotable: effect('true', 0, 1, promoted('')),
  'promoted-max': effect('2', 1, 2, promoted('promotable=true')),
  'promoted-node-max': effect('2', 3, 6, promoted('promotable=true clone-max=6 clone-node-max=2 promoted-max=6')),
  'container-attribute-target': effect('host', ['n2'], ['g1'], (setting) => {
    const cib = settledCluster([
      fence,
      'property systole-guest-nodes=true',
      'node n1 attributes weight=100',
      `primitive vm ${service} meta remote-node=g1`,
      'location vm-on-n1 vm inf: n1',
      `primitive web ${service} ${meta(setting)}`,
      'location in-guest web rule weight: #uname eq g1',
      'location on-n2 web 50: n2',
    ]);
    return factsOf(cib).report.resources.find(({ id }) => id === 'web')?.nodes;
  }),
  'remote-node': effect('g1', undefined, 'g1:5417', dialled('')),
  'remote-addr': effect('192.0.2.1', 'g1:5417', '192.0.2.1:5417', dialled('remote-node=g1')),
  'remote-port': effect('7000', 'g1:5417', 'g1:7000', dialled('remote-node=g1')),
  'remote-connect-timeout': effect(
    '2s',
    false,
    true,
    (setting) => guest(`remote-node=g1 ${setting}`).run(8000).callsOf('stop', 'vm').length > 0,
  ),
};

/** `web` with a monitor that has these attributes. */
const monitored = (attributes: string): ScriptedCluster =>
  cluster(`primitive web ${service} op monitor ${attributes}\nlocation web-on-n3 web 100: n3`);

const monitors =
  (base: string): Scenario =>
  (setting) =>
    monitored(`${base} ${setting}`).run(2500).callsOf('monitor', 'web').length;

export const operationEffects: Effects = {
  interval: effect('1s', 1, 4, monitors('')),
  timeout: effect(
    '3s',
    20_000,
    3000,
    (setting) => cluster(web(`op start ${setting}`)).callsOf('start', 'web')[0]?.timeoutMs,
  ),
  'on-fail': effect('fence', [], ['reboot n3'], (setting) =>
    fencings(afterFailure(monitored(`interval=1s ${setting}`))),
  ),
  // The active node keeps its implied monitor.
  role: effect('Stopped', ['n3'], ['n1', 'n2', 'n3'], (setting) =>
    monitored(`interval=10s ${setting}`)
      .callsOf('monitor', 'web')
      .map(({ node }) => node)
      .toSorted(),
  ),
  enabled: effect('false', 4, 0, monitors('interval=1s')),
  'start-delay': effect('2s', 4, 2, monitors('interval=1s')),
  'interval-origin': effect('2027-01-15T08:00:08Z', 3, 8, (setting) =>
    secondsUntil(monitored(`interval=1min ${setting}`).run(6000).callsOf('monitor', 'web'), 0),
  ),
};

const alerted = (setting: string): ScriptedCluster =>
  cluster(`alert note /usr/bin/note ${meta(setting)} to someone`).configure(web());

export const alertEffects: Effects = {
  enabled: effect('false', true, false, (setting) => alerted(setting).callsOf('alert').length > 0),
  timeout: effect('3s', 30_000, 3000, (setting) => alerted(setting).callsOf('alert')[0]?.timeoutMs),
  digest: effect('1s', false, true, (setting) => {
    const made = cluster(`alert chat systole:webhook ${meta(setting)} to http://192.0.2.1/\n${web()}`).run(8000);
    const since = made.now;
    return secondsUntil(made.powerOff('n3').run(4000).callsOf('alert'), since) !== undefined;
  }),
  summary: effect('0', false, true, (setting) => {
    const made = cluster(`alert chat systole:webhook ${meta(setting)} to http://192.0.2.1/\n${web()}`);
    return made.run(10_000).callsOf('alert').length > 0;
  }),
  'timestamp-format': effect('%Y', '08:0', '2027', (setting) =>
    alerted(setting).callsOf('alert')[0]?.values['CRM_alert_timestamp']?.slice(0, 4),
  ),
};

export const nodeAttributeEffects: Effects = {
  standby: effect('on', true, false, (setting) =>
    cluster(`node n3 attributes note=x ${setting}\n${web()}`).where('web').includes('n3'),
  ),
  maintenance: effect('on', ['n3'], [], (setting) =>
    afterFailure(cluster(web()).configure(`node n3 attributes note=x ${setting}`)).where('web'),
  ),
};
