/** What `service add` and the status find out about a packaged service's data and configuration, on machines with systemd. */
import { describe, expect, test } from 'vitest';
import { type InstalledMachines, openInstalledMachines } from '../lab/installed-machines.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { address, notHere } from './cluster.ts';

const nodes = ['n1', 'n2'];
const poll = { timeout: 90_000, interval: 2000 };

/**
 * Like BIND, its unit is not named after its directories, and it switches to its user by itself. Like Postfix, it keeps only a
 * lock file open.
 */
const install = String.raw`
mkdir -p /root/package && cd /root/package
mkdir -p DEBIAN etc/notes lib/systemd/system
printf '%s\n' 'Package: notes9' 'Version: 1' 'Architecture: all' 'Maintainer: nobody' 'Description: notes' >DEBIAN/control
echo /etc/notes/main.conf >DEBIAN/conffiles
echo valid >etc/notes/main.conf
printf '%s\n' '[Service]' \
  'ExecStart=/bin/sh -c "exec 3>/srv/pid/master; exec setpriv --reuid scribe sleep infinity"' >lib/systemd/system/recorder.service
dpkg-deb --build . ../notes.deb && dpkg -i ../notes.deb
useradd --system --home-dir /var/spool/drafts scribe
mkdir -p /srv/pid /var/spool/drafts && touch /var/spool/drafts/first
uname -n >/etc/notes/node.key
systemctl daemon-reload`;

const listener =
  'use IO::Socket; $s = IO::Socket::INET->new(LocalPort => 8080, Listen => 9, Reuse => 1) or die; 1 while $s->accept';

async function formPair(machines: InstalledMachines) {
  const run = async (node: string, script: string): Promise<string> => (await machines.sh(node, script)).stdout;
  const must = async (node: string, script: string): Promise<string> => {
    const { code, stdout } = await machines.sh(node, script);
    if (code !== 0) throw new Error(`exit status ${code} on ${node}: ${stdout}`);
    return stdout;
  };
  const [token] = /systole-join1\.\S+/.exec(await must('n1', 'systole cluster init --name demo --start')) ?? [];
  await must('n1', 'systole net set timing.profile wan');
  await must('n2', `systole cluster join ${token}`);
  await must('n1', 'systole configure property fencing-enabled=false');
  return { run, must };
}

/** It records how it was started, and leaves a daemon behind that needs 13 s to save its data. */
const installLedger = String.raw`
useradd clerk; mkdir -p /srv/ledger /var/lib/books; chown clerk /srv/ledger
echo 'REGION=north' >/etc/ledger.env; echo 1 >/srv/rates
mkdir /srv/disk; echo '/srv/disk /var/lib/books none bind,nofail' >>/etc/fstab; mount /var/lib/books
cat >/usr/local/bin/ledger <<'END'
#!/bin/sh
echo "$(id -un) $PWD $TITLE $REGION $(test -e /var/lib/books/open || echo inactive)" >started
(trap 'sleep 13; echo saved >saved; exit 0' TERM; while :; do sleep 1; done) &
END
chmod +x /usr/local/bin/ledger
printf '%s\n' '[Service]' 'StateDirectory=books' 'ExecStart=/bin/sh -c "exec 3>/var/lib/books/open; exec sleep infinity"' >/etc/systemd/system/books.service
ip link add side type veth peer name other; ip address add 192.0.2.1/24 dev side; ip link set side up; ip link set other up
systemctl daemon-reload`;

describe('service discovery', skipIf(notHere, needs('dpkg-deb', 'setpriv', 'useradd').unmet), () => {
  test('names the data and the files that are not compared, and says what it assumes', async () => {
    await using machines = await openInstalledMachines(await buildDebianPackage(), nodes);
    const { run, must } = await formPair(machines);
    await Promise.all(nodes.map((node) => must(node, install)));

    await must('n1', 'systemctl start recorder');
    await expect
      .poll(() => run('n1', 'systole service add notes --unit recorder 2>&1'), poll)
      .toMatch(/notes was not added: .*notes keeps data in \/var\/spool\/drafts/);
    expect(await must('n1', 'systole --dry-run service add notes --unit recorder --local-data')).toContain(
      'only on n1, with the data that it finds there',
    );
    expect(await must('n1', 'systole service add notes --unit recorder --no-data')).toMatch(
      /will not be compared: \/etc\/notes\/node\.key\./,
    );
    expect(await run('n1', 'systole cluster health')).not.toContain('/etc/notes');
    await must('n2', 'echo broken >/etc/notes/main.conf');
    expect(await run('n1', 'systole cluster health')).toMatch(/main\.conf on n\d differs/);
    await must('n2', 'echo valid >/etc/notes/main.conf');
    await must('n1', 'systole service set notes --unset no-data');
    await expect
      .poll(() => run('n1', 'systole service show notes'), poll)
      .toMatch(/storage: +local \(\/var\/spool\/drafts, on n1\)/);
    expect(await must('n1', 'systole service remove notes')).toContain('recorder.service stays disabled');

    const assumption = 'The analysis assumes that idle keeps no data on a local disk.';
    await must('n1', 'systole service add idle --command "sleep infinity" --no-data');
    await must('n1', 'systole service set idle --unset no-data');
    await expect
      .poll(() => run('n1', 'systole service show idle'), poll)
      .toMatch(/storage: +unknown \(no data found\)/);
    await expect.poll(() => run('n2', 'systole status'), poll).toContain(assumption);
    await must('n1', 'systole service set idle --no-data');
    expect(await run('n1', 'systole resilience')).not.toContain(assumption);

    await Promise.all(nodes.map((node) => must(node, 'useradd worker && mkdir /srv/work')));
    await must(
      'n1',
      'systole service add work --command "sleep infinity" --user worker --directory /srv/work --no-data',
    );
    await must('n1', 'systole --wait configure location work-on-n1 work inf: n1');
    await Promise.all(nodes.slice(1).map((node) => must(node, 'userdel worker')));
    await expect
      .poll(() => run('n1', 'systole status'), poll)
      .toMatch(/Would not survive the loss of n1.*the user worker does not exist on n2/);
    await Promise.all(nodes.slice(1).map((node) => must(node, 'useradd worker')));
    await expect.poll(() => run('n1', 'systole status'), poll).not.toContain('the user worker');
    await Promise.all(nodes.slice(1).map((node) => must(node, 'rmdir /srv/work')));
    await expect.poll(() => run('n1', 'systole status'), poll).toContain('/srv/work is not installed on n2');
    expect(await must('n1', 'systole --dry-run node standby n1')).toContain(
      'work would move to n2, but /srv/work is not installed there; no other node can run work',
    );
    expect(await run('n1', 'systole --wait node standby n1')).toContain('nothing was changed');
    expect(await must('n1', 'systole --force --wait node standby n1')).toMatch(/has an error: .*work/);
    expect(await run('n1', 'pgrep -cu worker')).toMatch(/^0/);
    await must('n1', 'systole --wait node online n1 && systole --wait resource cleanup work');
    await must('n1', 'systole --wait resource maintenance work on');
    expect(await run('n1', 'systole status')).toMatch(/work +unknown .*not monitored during maintenance/);
    await must('n1', 'systole --wait resource maintenance work off && systole --force service remove work');

    await Promise.all(nodes.map((node) => must(node, `echo '${listener}' >/root/listen.pl`)));
    await must('n1', `systole service add api --command "perl /root/listen.pl" --ip ${address} --no-data`);
    await must('n1', 'systole --wait configure location api-on-n1 api inf: n1');
    await must('n2', 'systemd-run --unit stray perl /root/listen.pl');
    await expect.poll(() => run('n1', 'systole status'), poll).toContain('port 8080 is in use on n2');
    expect(await must('n1', 'systole --dry-run node standby n1')).toContain(
      'api would move to n2, but port 8080 is in use',
    );
    await must('n2', 'systemctl stop stray');
    await expect.poll(() => run('n1', 'systole status'), poll).not.toContain('port 8080 is in use');
    const pid = await must('n1', 'pgrep -x perl');
    await must('n1', 'systole service set api --check "sleep 2"');
    expect(await run('n1', 'systole service set api --check-timeout 1s')).toMatch(/has never passed/);
    expect(await must('n1', 'pgrep -x perl')).toBe(pid);
    expect(await must('n1', 'systole configure show')).not.toMatch(/health-check-t/);
    await must('n2', 'rm /root/listen.pl');
    await expect.poll(() => run('n1', 'systole status'), poll).toContain('/root/listen.pl is not installed on n2');
    await must('n1', 'systole --force service remove api');

    // The cause of a crash is at the end of a long stack trace.
    expect(
      await run('n1', 'systole service add crash --command "seq -f line%g 30; sleep 1; exit 3" --no-data 2>&1'),
    ).toMatch(/exited with code 3[^]*line30/);

    const check = '--standby-check "grep -q valid /etc/notes/main.conf"';
    await must('n1', `systole service add web --unit recorder --ip ${address} --stateless ${check}`);
    const invocations = () => Promise.all(nodes.map((node) => must(node, 'systemctl show -p InvocationID recorder')));
    const before = await invocations();
    await Promise.all(nodes.map((node) => must(node, 'echo broken >/etc/notes/main.conf')));
    await expect.poll(() => run('n1', 'systole status'), poll).toMatch(/standby check of web\S* fails on n\d/);
    expect(await run('n1', 'systole service deploy web')).toContain('web was not restarted');
    expect(await invocations()).toEqual(before);
  }, 600_000);

  test('gives a real program the effect of each option, and keeps a manual edit', async () => {
    await using machines = await openInstalledMachines(await buildDebianPackage(), nodes);
    const { run, must } = await formPair(machines);
    await Promise.all(nodes.map((node) => must(node, installLedger)));
    await must('n1', 'systole --force --wait node standby n2');
    await must(
      'n1',
      `systole service add shop --command /usr/local/bin/ledger --unit books --forking --user clerk --directory /srv/ledger \\
        --env "TITLE=it's secret" --env-file /etc/ledger.env --ip 198.51.100.7/32 --nic side --stop-timeout 40s \\
        --standby-files /srv/rates --shared-data --force`,
    );
    expect(await must('n1', 'cat /srv/ledger/started')).toBe("clerk /srv/ledger it's secret north inactive\n");
    expect(await must('n1', 'ip -brief address show side')).toContain('198.51.100.7/32');

    await must('n1', 'systole --wait node online n2 && systole --wait configure set shop-server.monitor.interval 7s');
    await must('n2', 'echo 2 >/srv/rates');
    expect(await run('n1', 'systole cluster health')).toMatch(/\/srv\/rates on n\d differs/);
    await must('n2', 'echo 1 >/srv/rates');
    const pid = await must('n1', 'systemctl show -p MainPID books');
    await must('n1', 'systole service set shop --start-timeout 5s');
    expect(await must('n1', 'systemctl show -p MainPID books')).toBe(pid);
    const shown = await must('n1', 'systole service show shop');
    expect(shown.match(/^manual edit:.*/gm)).toEqual([expect.stringContaining('op monitor interval: 5s → 7s')]);
    expect(shown).not.toContain('secret');

    // Without the declaration, its files would keep it on n1.
    await must('n1', 'systole --wait resource move shop n2');
    expect(await must('n1', 'cat /srv/ledger/saved')).toBe('saved\n');
    expect(await must('n2', 'systemctl is-active books')).toBe('active\n');

    const slow = '--command "sleep 7777" --check "test -e /run/never" --start-timeout 5s --no-data';
    expect(await run('n1', `systole service add slow ${slow}`)).toContain('raise --start-timeout');
  }, 600_000);

  test('names a release link that differs, and a needed service that is stopped', async () => {
    await using machines = await openInstalledMachines(await buildDebianPackage(), nodes);
    const { run, must } = await formPair(machines);
    const status = (): Promise<string> => run('n1', 'systole status');
    await Promise.all(nodes.map((node) => must(node, 'mkdir /srv/v1 /srv/v2; ln -s v1 /srv/current')));
    await must('n1', `systole service add api --command "sleep 9999" --ip ${address} --stateless`);
    await must('n1', 'systole service add shop --command "sleep 8888" --directory /srv/current --needs api --no-data');
    await must('n1', 'systole --wait configure location shop-on-n1 shop inf: n1');
    expect(await status()).not.toContain('/srv/current');
    await must('n2', 'ln -sfn v2 /srv/current');
    await expect.poll(status, poll).toContain('points to /srv/v1 on n1, but to /srv/v2 on n2');

    const need = 'because it needs api, which is stopped';
    expect(await must('n1', 'systole --wait resource stop api')).toContain(need);
    await expect.poll(status, poll).toContain(`shop could not be recovered, ${need}`);
    expect(await must('n1', 'systole --dry-run node standby n1')).toContain(`shop would stay down, ${need}`);
    await must('n1', 'pkill -KILL -xf "sleep 8888"');
    await expect.poll(status, poll).toContain('Start api: systole service start api');
    await must('n1', 'systole resource cleanup shop');
    await expect.poll(status, poll).toContain('a prerequisite was stopped on request: api');
    await must('n1', 'systole --wait resource start api');
    await expect.poll(status, poll).toContain('2 of 2 healthy');
  }, 600_000);
});
