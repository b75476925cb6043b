/** Monitors, cleanups and notifications: the actions that accompany a change without causing one. */
import { describe, expect, test } from 'vitest';
import { basics, execute, next, running } from '../support/running.ts';

const web = 'primitive web ocf:test:web';
const monitored = `${web} op monitor interval=10s`;
const remote = 'primitive r1 ocf:pacemaker:remote op monitor interval=10s';

describe('monitors', () => {
  test('a removed monitor gives way to the implied one, unless the resource stops anyway', () => {
    const cluster = running(`${web} op monitor interval=5s`).replace(basics + web);
    expect(next(cluster).actions).toEqual(['cancel/5000 web n1', 'monitor/10000 web n1']);
    expect(next(cluster.replace(`${basics}${web} meta target-role=Stopped`)).actions).toEqual(['stop web n1']);
  });

  test('the implied monitor of the promoted role tells the executor that it is implied', () => {
    const script = `${monitored} role=Unpromoted\nclone webs web meta promotable=true clone-max=1\nlocation l webs role=Promoted 100: n1`;
    const cluster = running('').replace(`${basics}${script}`).setAttribute('n1', 'master-web', '10');
    expect(next(cluster).find('monitor/11000 web:0 n1').meta).toMatchObject({ implied: 'true' });
  });

  test('a failed stop has ended the monitors, so maintenance has none to cancel', () => {
    const cluster = running(`${monitored} op stop on-fail=block`).inject({ results: ['web_stop_0@n1=1'] });
    expect(next(cluster.setAttribute('n1', 'maintenance', 'true')).actions).toEqual([]);
  });

  test('an unmanaged resource gets a new monitor only with quorum', () => {
    const cluster = running(`${monitored} enabled=false`).replace(
      `${basics}${web} meta is-managed=false op monitor interval=10s`,
    );
    expect(next(cluster).actions).toEqual(['monitor/10000 web n1']);
    expect(next(cluster.inject({ hasQuorum: false })).actions).toEqual([]);
  });
});

describe('a remote node', () => {
  test('is neither probed nor cleaned up while it is disconnected for lack of quorum', () => {
    const cluster = running(`${remote}\n${web}`).replace(`${basics}${remote}\nprimitive db ocf:test:db`);
    const onRemote = (): readonly string[] =>
      next(cluster).actions.filter((one) => /^(?:monitor|delete) .* r1$/.test(one));
    expect(onRemote()).toEqual(['delete web r1', 'monitor db r1']);
    cluster.inject({ hasQuorum: false });
    expect(onRemote()).toEqual([]);
  });

  test('keeps its resources while its connection is recovered without fencing', () => {
    const cluster = running(`property fencing-enabled=false\n${remote}\n${monitored}\nlocation there web 10: r1`);
    cluster.inject({ results: ['r1_monitor_10000@n1=1'] });
    expect(next(cluster).actions.filter((one) => one.includes('web'))).toEqual(['monitor/10000 web r1']);
  });
});

test('the history of a removed resource is deleted on a standby node that is in maintenance', () => {
  const cluster = running(web).replace(basics).setAttribute('n2', 'standby', 'on');
  expect(next(cluster).actions).not.toContain('delete web n2');
  expect(next(cluster.setAttribute('n2', 'maintenance', 'true')).actions).toContain('delete web n2');
});

test('the history of a removed resource that has failed is deleted after its stop, and kept if it cannot stop', () => {
  const failed = () => running(monitored).inject({ results: ['web_monitor_10000@n1=1'] });
  expect(next(failed().replace(basics)).isBefore('stop web n1', 'delete web n2')).toBe(true);
  const frozen = failed().replace(basics).setAttribute('n1', 'maintenance', 'true');
  expect(next(frozen).actions.filter((one) => one.startsWith('delete'))).toEqual([]);
});

test('a removed resource that once migrated is not stopped again after its history on the target is deleted', () => {
  const cluster = running(`${web} meta allow-migrate=true`).setAttribute('n1', 'standby', 'on').settle();
  expect(next(execute(cluster.replace(basics), 'stop web n2', 'delete web n2', 'delete web n3')).actions).toEqual([]);
});

describe('notification variables', () => {
  const clone = `${monitored}\nclone webs web meta notify=true`;

  test('list the stop on a lost node that cannot be fenced', () => {
    const cluster = running(clone).inject({ nodesFailed: ['n3'], hasQuorum: false });
    expect(next(cluster).find('stop web:0 n1').meta['notify_stop_uname']).toBe('n1 n2 n3');
  });

  test('tell an instance that restarts which peer was fenced', () => {
    const cluster = running(clone)
      .replace(basics + clone.replace(web, `${web} params port=81`))
      .inject({ nodesFailed: ['n3'] });
    const report = cluster.nextActions().find(({ key, node }) => node === 'n1' && key === 'web_post_notify_stop_0');
    expect(report?.meta['notify_stop_uname']).toBe('n3');
  });

  test('tell a primitive with notify=true which node it is recovered from', () => {
    const cluster = running(`${web} meta notify=true`).inject({ nodesFailed: ['n1'] });
    expect(next(cluster).find('start web n2').meta['notify_stop_uname']).toBe('n1');
  });
});
