/** What a cluster does about units that launch others, and about starts that it did not ask for. Real systemd, two nodes. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const files: Readonly<Record<string, string>> = {
  'shop.service': '[Service]\nExecStart=/bin/sleep 1001\n[Install]\nWantedBy=multi-user.target',
  'shop.service.d/zzz-conditions.conf': '[Unit]\nConditionPathExists=',
  'shop.socket': '[Socket]\nListenStream=8090\n[Install]\nWantedBy=sockets.target',
  'store.service':
    '[Unit]\nWants=store@main.service\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target',
  'store@.service': '[Unit]\nPartOf=store.service\n[Service]\nExecStart=/bin/sleep 1002\nTimeoutStopSec=180',
  'stack.service':
    '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c "echo >>/run/stack-starts; touch /run/stack"\nExecStop=/bin/rm /run/stack',
};

const configuration = `
primitive shop systemd:shop op monitor interval=5s
primitive store systemd:store op monitor interval=5s
primitive stack systemd:stack op monitor interval=5s
primitive last ocf:systole:dummy
group all shop store stack last meta prevent-external-start=false
location first all 1: n2
property fencing-enabled=false
op_defaults timeout=100s
`;

const polling = { timeout: 90_000, interval: 1000 };

describe('managed units', { ...skipIf(notHere, needs('/lib/systemd/systemd').unmet), timeout: 400_000 }, () => {
  let cluster: SystemdCluster;
  const sh = (node: string, script: string): Promise<string> => cluster.sh(node, script);
  const output = async (node: string, script: string): Promise<string> =>
    (await cluster.trySh(node, script)).stdout.trim();
  const state = (node: string, unit: string): Promise<string> => output(node, `systemctl is-active ${unit}`);
  const runs = (): Promise<string> => sh('n2', 'systemctl show --value -p InvocationID shop store@main stack');
  const status = (): Promise<string> => output('n2', 'systole status');
  /** Whether `systemctl start` has an effect on the standby. */
  const canStart = async (): Promise<boolean> =>
    (await output('n1', 'systemctl start shop; systemctl is-active shop || :; systemctl stop shop')) === 'active';

  const isControlled = async (node: string): Promise<boolean> =>
    (await output(node, 'systemctl show -p Before shop')).includes('systole.slice');

  beforeAll(async () => {
    cluster = await SystemdCluster.open(await buildDebianPackage());
    const install = Object.entries(files).map(
      ([name, text]) => `cat >/etc/systemd/system/${name} <<'END'\n${text}\nEND`,
    );
    await cluster.onAll(`mkdir /etc/systemd/system/shop.service.d\n${install.join('\n')}\nsystemctl daemon-reload`);
    await cluster.form();
    await cluster.configure(configuration);
  }, 400_000);
  afterAll(() => cluster[Symbol.asyncDispose]());

  test('every node reports what else could start a service, and what cannot be watched', async () => {
    await sh('n1', 'systemctl enable --now shop.socket; systemctl enable store');
    await expect.poll(() => output('n2', 'systole verify'), polling).toMatch(/store.service is enabled at boot on n1/);
    for (const command of ['verify', 'cluster health', 'resilience']) {
      const text = await output('n2', `systole ${command}`);
      expect.soft(text).toContain('shop.socket can start shop.service on n1');
      expect.soft(text).toContain('stack.service has no process to watch');
      if (command !== 'resilience') expect.soft(text).toContain('store@main.service has TimeoutStopSec=3min');
    }
    expect(await output('n1', 'systole node reboot --dry-run')).toMatch(/shop.socket can start.*enabled at boot/s);
  });

  test('kill suspends a unit while systemd is unreachable, and then ends it without a graceful shutdown', async () => {
    const kill = '/usr/lib/systole/packages/ra/drivers/systemd-unit kill';
    const script = `systemd-run --quiet --unit=leased sleep 1003
        touch /run/hung; unshare --mount sh -c 'mount --bind /run/hung /run/systemd/private; exec ${kill} leased.service' & driver=$!
        until grep -q 'State:.T' /proc/$(systemctl show --value -p MainPID leased)/status; do sleep 0.1; done
        nsenter --mount --target $driver umount /run/systemd/private; wait`;
    await sh('n1', script);
    const results = 'systemctl show --value -p Result leased';
    await expect.poll(() => sh('n1', results), polling).toBe('signal');
    await sh('n1', 'systemctl reset-failed leased');
  });

  test('node reboot only warns of a unit that another one starts at boot', async () => {
    const unit =
      '[Unit]\\nWants=store.service\\n[Service]\\nExecStart=/bin/true\\n[Install]\\nWantedBy=multi-user.target\\n';
    await sh('n2', `printf '${unit}' >/etc/systemd/system/report.service; systemctl enable report`);
    const text = await output('n2', 'systole node reboot --dry-run');
    await sh('n2', 'systemctl disable report');
    expect(text).toContain('warning: report.service starts store.service at boot on n2');
    expect(text).not.toMatch(/could not start now: .*at boot/);
  });

  test('a copy on the standby is stopped and explained, and the serving copy keeps running', async () => {
    const before = await runs();
    await sh('n1', 'exec 3<>/dev/tcp/127.0.0.1/8090; systemctl start store@main');
    await expect.poll(status, polling).toMatch(/on n1, shop.service was started probably by shop.socket/);
    await expect.poll(status, polling).toMatch(/on n1, store@main.service was started with systemctl/);
    await expect.poll(() => state('n1', 'shop store@main'), polling).toBe('inactive\ninactive');
    expect(await status()).not.toMatch(/corrupt|failed/);
    expect(await runs()).toBe(before);
  });

  test("a launcher's stray copy is reported, and with prevent-external-start stopped, without a start", async () => {
    const before = await runs();
    await sh('n1', 'systemctl disable shop.socket; touch /run/stack');
    await sh('n2', "systole --wait resource meta stack set health-check 'test -e /run/stack'");
    await expect.poll(status, polling).toContain('the health check of stack passes on n1');
    await sh('n2', 'systole --wait resource meta all set prevent-external-start true');
    await expect.poll(() => output('n1', 'ls /run | grep stack'), polling).toBe('');
    expect(await runs()).toBe(before);
  });

  test('prevent-external-start holds on a standby, also at boot, but allows a restart on the active node', async () => {
    expect(await canStart()).toBe(false);
    await cluster.reboot('n1');
    expect(await output('n1', 'systemctl show --value -p ExecMainStartTimestampMonotonic store@main')).toBe('0');
    expect(await output('n1', 'systole verify')).not.toContain('at boot');
    expect(await output('n2', 'systemctl restart shop; systemctl is-active shop')).toBe('active');
    await sh('n2', 'systole --wait node standby n2');
    expect(await state('n1', 'shop store@main')).toBe('active\nactive');
    await sh('n2', 'systole --wait node online n2');
    expect(await state('n2', 'shop store@main')).toBe('active\nactive');
  });

  test('a move in either direction does not reload systemd, although the units are enabled', async () => {
    // Every reload re-creates the generators' directory.
    const reloads = (): Promise<readonly string[]> =>
      Promise.all(['n1', 'n2'].map((node) => sh(node, 'stat -c %y /run/systemd/generator')));
    const before = await reloads();
    await sh('n2', 'systole --wait node standby n2');
    expect(await state('n1', 'shop store@main')).toBe('active\nactive');
    await sh('n2', 'systole --wait node online n2');
    expect(await reloads()).toEqual(before);
  });

  test("a node's maintenance does not lift it while another node runs the service", async () => {
    await sh('n1', 'systole --wait node maintenance n1');
    await expect.poll(() => isControlled('n1'), polling).toBe(false);
    expect(await canStart()).toBe(false);
    await sh('n1', 'systole --wait node ready n1');
    await expect.poll(() => isControlled('n1'), polling).toBe(true);
  });

  test.each([
    ['configure property maintenance-mode=true', 'configure property maintenance-mode=false'],
    ['resource unmanage shop', 'resource manage shop'],
  ])('"%s" lifts it', async (begin, end) => {
    await sh('n1', `systole --wait ${begin}`);
    await expect.poll(canStart, polling).toBe(true);
    await expect.poll(() => isControlled('n1'), polling).toBe(false);
    expect(await isControlled('n2')).toBe(true);
    await sh('n1', `systole --wait ${end}`);
    await expect.poll(() => isControlled('n1'), polling).toBe(true);
    await expect
      .poll(() => output('n1', 'ls /run/systole-guard; systemctl show -p DropInPaths shop'), polling)
      .toMatch(/^shop.service$.*guard.conf/ms);
  });

  test('it holds without the daemon, also after a reboot, until "node unguard"', async () => {
    expect(await output('n1', 'systole --force node unguard')).toContain('the daemon is running');
    await sh('n1', 'systole --wait cluster stop; systole cluster disable');
    expect(await isControlled('n1')).toBe(false);
    expect(await canStart()).toBe(false);
    await cluster.rebootMachine('n1');
    await expect.poll(() => state('n1', 'multi-user.target systoled'), polling).toBe('active\ninactive');
    expect(await canStart()).toBe(false);
    await sh('n1', 'systole --force node unguard shop');
    expect(await canStart()).toBe(true);
    expect(await output('n1', 'systemctl start store@main; systemctl is-active store@main')).toBe('inactive');
    await sh('n1', 'systole cluster enable; systole --wait cluster start');
    await expect
      .poll(() => output('n1', 'ls /run/systole-guard; systemctl show -p DropInPaths shop'), polling)
      .toMatch(/^shop.service$.*guard.conf/ms);
  });

  test("a reboot stops them gracefully, even if systemd's order contradicts the cluster's", async () => {
    const dropIn = '/run/systemd/system/shop.service.d';
    await sh('n2', `mkdir -p ${dropIn}; printf '[Unit]\\nAfter=stack.service\\n' >${dropIn}/order.conf`);
    await sh('n2', 'systemctl daemon-reload');
    expect(await state('n2', 'shop stack')).toBe('active\nactive');
    await cluster.reboot('n2');
    expect(await output('n1', 'systole history events 5min')).not.toMatch(/forced stop|stop of \w+ on n2 failed/);
    await expect.poll(() => state('n2', 'shop stack'), polling).toBe('active\nactive');
  });

  test('deleting the resource leaves nothing behind', async () => {
    await sh(
      'n1',
      'systole --wait resource stop all; systole --wait --force configure delete all shop store stack last',
    );
    await expect
      .poll(() => output('n1', 'find /etc/systemd/system /run/systole-guard -path "*guard*" -type f'), polling)
      .toBe('');
    await expect.poll(() => output('n1', 'find /run/systemd/system -path "*/s[ht]*.d/*systole*"'), polling).toBe('');
    expect(await canStart()).toBe(true);
  });

  test('a service that runs everywhere when it is configured is not called a split brain', async () => {
    await cluster.onAll('systemctl start shop');
    await cluster.configure('primitive fresh systemd:shop');
    expect(await status()).toContain('fresh was started outside the cluster');
    expect(await status()).not.toMatch(/corrupt/);
  });

  test('a unit is guarded by default', async () => {
    await sh('n2', 'systole --wait resource ban fresh n1');
    await expect.poll(canStart, polling).toBe(false);
  });
});
