import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { until } from '../lab/command.ts';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

const agents = [join(import.meta.dirname, 'agents')];
const gated = (name: string, operation = 'start'): string =>
  `primitive ${name} ocf:trial:gated params folder=FOLDER op ${operation} timeout=1h`;

const configuration = `
primitive power stonith:fence_netns params socket=POWER op monitor interval=60s
${gated('web')}
${gated('db')} meta target-role=Stopped
${gated('app')}
${gated('queue', 'stop')}
${gated('vm', 'migrate_to')} meta allow-migrate=true
${gated('replica', 'promote')}
clone replicas replica meta promotable=true clone-max=1 target-role=Unpromoted
order db-before-app Mandatory: db app
location replica-is-promoted replicas rule $role=Promoted 100: defined #uname
rsc_defaults resource-stickiness=1
property fencing-enabled=true
`;

describe('operations that take very long', skipIf(notHere), () => {
  test('delay neither fencing nor an independent failover when the DC dies, and hold back only their dependents', async () => {
    await using cluster = await openCluster(configuration, { agents });
    const { lab } = cluster;
    const { dc = '' } = await cluster.status();
    const [first = '', second = ''] = ['n1', 'n2', 'n3'].filter((name) => name !== dc);
    const places = [
      `web 100: ${dc}`,
      ...['db', 'app', 'queue', 'vm', 'replicas'].map((name) => `${name} 100: ${first}`),
    ];
    const file = await lab.file('places.crm', places.map((place, index) => `location l${index} ${place}\n`).join(''));
    await lab.systole(first, '--wait=60', 'configure', 'load', 'update', file);

    const logFile = join(lab.folder, 'log');
    const log = (): readonly string[] => (existsSync(logFile) ? readFileSync(logFile, 'utf8').split('\n') : []);
    rmSync(logFile);
    const gates = ['db.start', 'queue.stop', 'replica.promote', 'vm.migrate_to'].map((name) => join(lab.folder, name));
    for (const gate of gates) writeFileSync(gate, '');
    await lab.systole(first, 'resource', 'start', 'db');
    await lab.systole(first, 'resource', 'stop', 'queue');
    await lab.systole(first, 'resource', 'meta', 'replicas', 'delete', 'target-role');
    await lab.systole(first, 'configure', 'location', 'vm-moves', 'vm', '1000:', second);
    const long = ['start db', 'stop queue', 'promote replica', 'migrate_to vm'].map((one) => `begin ${one} ${first}`);
    await until('all four operations run concurrently', () => long.every((line) => log().includes(line)), 30_000);

    await lab.powerOff(dc);
    await until('web has failed over', () => log().some((line) => line.startsWith('end start web')), 30_000);
    expect(lab.power.log.some(({ node, command }) => node === dc && command !== 'status')).toBe(true);
    const note = `waiting for the start of db on ${first}; next: start of app on ${first}`;
    for (const node of [first, second]) {
      const shows = async (): Promise<boolean> => (await lab.trySystole(node, ['status'])).stdout.includes(note);
      await until(`status on ${node} names what app waits for`, shows, 30_000);
      expect((await cluster.status(node)).transition.state).toBe('busy');
    }
    expect(
      log()
        .filter((line) => line !== '' && !line.includes(' web '))
        .toSorted(),
    ).toEqual(long.toSorted());

    for (const gate of gates) rmSync(gate);
    expect(await cluster.runsOn('app', first)).toBe(first);
    expect(await cluster.runsOn('vm', first)).toBe(second);
    expect(log().indexOf(`begin start app ${first}`)).toBeGreaterThan(log().indexOf(`end start db ${first}`));
    expect(log().filter((line) => long.includes(line))).toHaveLength(long.length);
  });
});

describe('a change of the configuration during an operation', skipIf(notHere), () => {
  const [, power] = configuration.split('\n');
  const service = (name: string, level: number): string =>
    `primitive ${name} ocf:trial:gated params folder=FOLDER level=${level} meta allow-migrate=true`;

  async function openWithService() {
    const cluster = await openCluster(`${power}\n${service('vm', 1)}\nlocation l vm 100: n1\n`, { agents });
    const logFile = join(cluster.lab.folder, 'log');
    const begun = (): readonly string[] =>
      readFileSync(logFile, 'utf8')
        .split('\n')
        .filter((line) => line.startsWith('begin '))
        .map((line) => line.slice('begin '.length));
    const hold = (operation: string): (() => void) => {
      const gate = join(cluster.lab.folder, operation);
      writeFileSync(gate, '');
      return () => rmSync(gate);
    };
    return Object.assign(cluster, { begun, hold });
  }

  test('is reloaded on the target of a live migration', async () => {
    await using cluster = await openWithService();
    const { lab, begun, hold } = cluster;
    expect(await cluster.runsOn('vm')).toBe('n1');
    const release = hold('vm.migrate_to');
    await lab.systole('n1', 'configure', 'location', 'moved', 'vm', '1000:', 'n2');
    await until('the migration has begun', () => begun().includes('migrate_to vm n1'), 30_000);
    await lab.systole('n1', 'resource', 'param', 'vm', 'set', 'level', '2');
    release();
    expect(await cluster.runsOn('vm', 'n1', 'n1')).toBe('n2');
    expect(begun().toSorted()).toEqual(
      ['start vm n1', 'migrate_to vm n1', 'migrate_from vm n2', 'reload-agent vm n2', 'stop vm n1'].toSorted(),
    );
  });

  test('does not start a renamed service with a new reloadable parameter until its old name has stopped', async () => {
    await using cluster = await openWithService();
    const { lab, begun, hold } = cluster;
    expect(await cluster.runsOn('vm')).toBe('n1');
    const release = hold('vm.stop');
    const renamed = (await lab.systole('n1', 'configure', 'show'))
      .replaceAll(/\bvm\b/g, 'renamed')
      .replace('level=1', 'level=2')
      .replace('100: n1', '100: n2');
    await lab.systole(
      'n1',
      '--force',
      'configure',
      'load',
      'replace',
      '--prune',
      await lab.file('renamed.crm', renamed),
    );
    const note = 'waiting for the stop of vm on n1';
    await until('the old name is being stopped', () => begun().includes('stop vm n1'), 30_000);
    // A later, independent start shows that the cluster had the opportunity to start the new name. The differently
    // spelled folder keeps this service from looking like the same one.
    await lab.systole('n1', 'configure', 'primitive', 'other', 'ocf:trial:gated', 'params', `folder=${lab.folder}/.`);
    await until('an independent service starts', () => begun().some((line) => line.startsWith('start other')), 30_000);
    // The DC reports what is waiting periodically.
    await expect
      .poll(async () => (await lab.trySystole('n1', ['status'])).stdout, { timeout: 30_000, interval: 500 })
      .toContain(note);
    expect(begun()).not.toContain('start renamed n2');
    release();
    expect(await cluster.runsOn('renamed')).toBe('n2');
  });
});

describe('transition-delay', skipIf(notHere), () => {
  test('postpones the reaction to a change, but not fencing', async () => {
    const [, power] = configuration.split('\n');
    await using cluster = await openCluster(`${power}\n${gated('web')}\nlocation l web 100: n3\n`, { agents });
    const { lab } = cluster;
    expect(await cluster.runsOn('web')).toBe('n3');
    await lab.systole('n1', '--wait=60', 'configure', 'property', 'transition-delay=1h');
    await lab.systole('n1', 'node', 'standby', 'n3');
    const note = 'waiting for transition-delay to expire';
    const shows = async (): Promise<boolean> => (await lab.trySystole('n2', ['status'])).stdout.includes(note);
    await until('status shows the delay', shows, 30_000);
    const log = (): string => readFileSync(join(lab.folder, 'log'), 'utf8');
    expect(log()).not.toContain('stop web');

    await lab.powerOff('n3');
    await until('web has failed over', () => /end start web n[12]/.test(log()), 30_000);
    expect(lab.power.log.some(({ node, command }) => node === 'n3' && command !== 'status')).toBe(true);
    await until('n3 has rebooted', async () => (await lab.status('n3'))?.quorate === true, 60_000);
  });
});
