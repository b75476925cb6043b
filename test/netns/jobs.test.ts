/** Scheduled jobs on machines with systemd: a stack with a dump of its database, a power cut during a run, and existing units. */
import type { StatusReport } from '@systole/api';
import { describe, expect, test } from 'vitest';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { serviceAddress } from '../service-faults/setup.ts';
import { notHere } from './cluster.ts';

const poll = { timeout: 120_000, interval: 2000 };
const unmet = needs('dpkg-deb', 'ipmi_sim', 'fence_ipmilan', '/usr/lib/postgresql/15/bin/postgres').unmet;

/** The dump records itself in the database, which works only on the primary. It takes long on a node that has `/srv/slow`. */
const installDump = String.raw`
systemctl enable --now postgresql postgresql@15-main
echo 'UPLOAD_TOKEN=s3cr3t-t0ken' >/etc/dump.env; chmod 600 /etc/dump.env
install -d -o postgres /srv/dumps
cat >/usr/local/bin/dump <<'END'
#!/bin/sh -e
psql -qc "CREATE TABLE IF NOT EXISTS dumps (number serial, node text); INSERT INTO dumps (node) VALUES ('$(hostname)')"
test ! -e /srv/slow || { touch begun; sleep 600; }
pg_dumpall >all.sql
echo "$(id -un) has uploaded with $UPLOAD_TOKEN"
END
chmod +x /usr/local/bin/dump
cat >/root/stack.yaml <<'END'
services:
  dump:
    commands: /usr/local/bin/dump
    schedule: '03:00 Europe/Berlin'
    with: db
    no-data: true
    repeat-interrupted: true
    user: postgres
    directory: /srv/dumps
    env-file: /etc/dump.env
  db: { postgresql: {}, ip: ${serviceAddress}/24 }
END`;

const installUnits = String.raw`
cd /etc/systemd/system
for name in report tidy; do
  printf '%s\n' [Service] Type=oneshot "ExecStart=/bin/sh -c 'echo checking $name; test -e /srv/works'" >$name.service
done
printf '%s\n' [Timer] OnActiveSec=1 OnUnitActiveSec=10 AccuracySec=1s >report.timer
printf '%s\n' '#!/bin/sh' 'echo "$CRM_alert_desc $CRM_alert_attribute_value" >>/tmp/alerts' >/usr/local/bin/notify
chmod +x /usr/local/bin/notify; touch /srv/works
systemctl daemon-reload`;

/** `pay` is not a one-shot service, and runs until `/srv/paid` exists. */
const installRules = String.raw`
cd /etc/systemd/system
for name in pay old holiday; do
  printf '%s\n' [Unit] 'ConditionPathExists=!/srv/holiday' [Service] "ExecStart=/bin/sh -c 'until test -e /srv/paid; do sleep 1; done'" >$name.service
done
printf '%s\n' [Timer] OnCalendar=daily OnBootSec=1h Persistent=true >old.timer
printf '%s\n' [Timer] OnActiveSec=1 OnUnitActiveSec=10 AccuracySec=1s >holiday.timer
echo made-up-login >/srv/login
mkdir /srv/share /srv/saved; mount -t tmpfs share /srv/share
echo 'saved /srv/saved tmpfs defaults 0 0' >>/etc/fstab
systemctl daemon-reload`;

describe('jobs', { ...skipIf(notHere, unmet), timeout: 900_000 }, () => {
  test('a dump follows the primary, and a run that a power cut interrupts is repeated once', async () => {
    await using cluster = await SystemdCluster.open(await buildDebianPackage(), ['n1', 'n2']);
    const output = async (node: string, script: string): Promise<string> => (await cluster.trySh(node, script)).stdout;
    await cluster.onAll(installDump);
    await cluster.form();
    await cluster.enableFencing();
    await cluster.sh('n1', 'systole apply /root/stack.yaml');
    expect(
      await cluster.sh('n2', 'systole export >/root/saved.yaml; systole diff /root/saved.yaml; cat /root/saved.yaml'),
    ).toContain('with: db');

    const answer = await cluster.sh('n2', 'systole service run dump');
    expect(answer).toMatch(/dump succeeded on n\d\s[^]*postgres has uploaded with \*+/);
    const primary = /succeeded on (n\d)/.exec(answer)?.[1] ?? '';
    const standby = primary === 'n1' ? 'n2' : 'n1';
    expect(await output(standby, 'systole service show dump')).toMatch(/next run: +\S+ 0[123]:00:00/);
    await expect.poll(() => output(standby, 'systole service list'), poll).toMatch(/db +healthy/);

    // A change of the schedule is planned from now. This one is due once.
    await cluster.sh(primary, 'touch /srv/slow');
    await cluster.sh(standby, `systole service set dump --schedule "$(date -u -d '+30 seconds' '+%F %T UTC')"`);
    await expect.poll(() => output(primary, 'ls /srv/dumps'), poll).toContain('begun');
    expect(await output(standby, 'systole service run dump')).toContain(`already running on ${primary}`);
    await cluster.lab.machine(primary).powerOff();

    await expect
      .poll(() => output(standby, 'systole service show dump'), poll)
      .toMatch(new RegExp(`succeeded on ${standby} .*repeated[^]*was interrupted on ${primary}`));
    await cluster.hasJoined(primary);
    const dumps = `runuser -u postgres -- psql -Atc 'SELECT node FROM dumps ORDER BY number' 2>/dev/null`;
    expect(await cluster.sh(standby, dumps)).toBe(`${primary}\n${primary}\n${standby}`);
    expect(await output(primary, 'systole service show dump')).toContain(`was interrupted on ${primary}`);
  });

  test('failed, long and interrupted runs of commands, services and timers are reported', async () => {
    await using cluster = await SystemdCluster.open(await buildDebianPackage(), ['n1', 'n2']);
    const output = async (script: string): Promise<string> => (await cluster.trySh('n1', script)).stdout;
    const status = async (): Promise<string> => (await output('systole status')).replaceAll(/\s+/gu, ' ');
    const must = (script: string): Promise<string> => cluster.sh('n1', script);
    await cluster.onAll(installUnits);
    await cluster.form();
    await cluster.configure('property fencing-enabled=false\nalert ops /usr/local/bin/notify');
    expect(await output('systole service add bad --command true --schedule "0 3 * * *"')).toContain('use "03:00"');
    await must('systole service add report --unit report.timer --no-data');
    await must('systole service add tidy --unit tidy --schedule yearly --with report --no-data');
    await must(
      'systole service add long --command "echo $$ waiting; sleep 601" --schedule yearly --run-timeout 3s --no-data',
    );
    expect(await must('systole service run tidy')).toContain('checking tidy');
    expect(await output('systole service run long')).toMatch(
      /long timed out on n\d: stopped after 3 s\s[^]*\d+ waiting/,
    );
    await must('systole service cleanup long');
    await expect.poll(() => output('systole service show report'), poll).toMatch(/succeeded on n\d/);
    expect(await status()).not.toContain('the last run');

    await cluster.onAll('rm /srv/works');
    expect(await cluster.trySh('n1', 'systole service run tidy')).toMatchObject({ code: 1 });
    await expect.poll(status, poll).toMatch(/job report: the last run failed on n\d: exit code 1/);
    expect(await status()).toMatch(/job tidy: the last run failed/);
    const alerts = async (): Promise<string> =>
      (await Promise.all(cluster.nodes.map((node) => cluster.sh(node, 'cat /tmp/alerts || true')))).join('');
    await expect.poll(alerts, poll).toContain('job report: the last run failed');
    await cluster.onAll('touch /srv/works');
    await must('systole service run tidy');
    await expect.poll(status, poll).not.toContain('the last run');

    // A new setting does not disturb a run. A stop ends it, and so does a removal.
    const sleepers = async (): Promise<string> =>
      (await Promise.all(cluster.nodes.map((node) => cluster.sh(node, 'pgrep -fx "sleep 601" || true'))))
        .join(' ')
        .trim();
    await must('systole service set long --unset run-timeout --schedule "*:*:0/5"');
    await expect.poll(sleepers, poll).toMatch(/^\d+$/);
    const first = await sleepers();
    await must('systole service set long --env A=1');
    expect(await sleepers()).toBe(first);
    await expect.poll(status, poll).toMatch(/job long: a run on n\d has not finished/);
    await must('systole --wait service stop long');
    expect(await sleepers()).toBe('');
    await expect.poll(() => output('systole service show long'), poll).toMatch(/was interrupted on n\d/);
    await must('systole --wait service start long');
    await expect.poll(sleepers, poll).toMatch(/^\d+$/);
    await must('systole service remove long');
    expect(await sleepers()).toBe('');
  });

  test('a job declares its data, has the start guard, is awaited by planned work, and succeeds only if it has run', async () => {
    await using cluster = await SystemdCluster.open(await buildDebianPackage(), ['n1', 'n2']);
    const output = async (script: string, node = 'n1'): Promise<string> => (await cluster.trySh(node, script)).stdout;
    const must = (script: string): Promise<string> => cluster.sh('n1', script);
    await cluster.onAll(installRules);
    await cluster.form();
    await cluster.configure('property fencing-enabled=false');
    expect(await output('systole service add pay --unit pay --schedule yearly')).toContain(
      'specify where it keeps its data',
    );
    expect(await output('systole service add old --unit old.timer --no-data')).toContain(
      '--unit old.service --schedule',
    );
    await must(`systole service add site --command 'sleep 86400' --ip ${serviceAddress}/24 --stateless`);
    await must('systole service add pay --unit pay --schedule yearly --with site --no-data');

    // Only the cluster starts the unit, on any node, and also during a node's maintenance.
    const canStart = async (node: string): Promise<boolean> =>
      (await output('systemctl start pay; systemctl is-active pay; systemctl stop pay', node)).startsWith('active');
    for (const node of cluster.nodes) await expect.poll(() => canStart(node), poll).toBe(false);
    const holder = /on (n\d)/.exec(await must('systole --dry-run service run pay'))?.[1] ?? '';
    const other = holder === 'n1' ? 'n2' : 'n1';
    await must(`systole --wait node maintenance ${other}`);
    const run = output('systole service run pay');
    await expect.poll(() => output('systemctl is-active pay', holder), poll).toMatch(/^active/);
    expect(await canStart(other)).toBe(false);
    await must(`systole --wait node ready ${other}`);

    for (const command of [`service move site ${other}`, 'resource restart pay', `node standby ${holder}`])
      expect(await output(`systole --wait=5s ${command}`)).toContain('would interrupt the run of the job pay');
    const deploy = must('systole service deploy site --min-uptime 1s');
    await expect.poll(() => output('systole status'), poll).toMatch(/waiting\s+for\s+the\s+run\s+of\s+the\s+job\s+pay/);
    await cluster.onAll('touch /srv/paid');
    expect(await run).toContain(`pay succeeded on ${holder}`);
    await deploy;

    await cluster.onAll('touch /srv/holiday');
    expect(await output('systole service run pay')).toMatch(/pay failed on n\d: systemd skipped pay.service/);
    await must('systole service add holiday --unit holiday.timer --no-data');
    await expect.poll(() => output('systole service show holiday'), poll).toContain('systemd skipped holiday.service');

    await must(
      'systole service add copy --command "cat /srv/login; false" --schedule yearly --shared-data --data-mount /srv/share',
    );
    await must('systole service add save --command true --directory /srv/saved --schedule yearly --no-data');
    expect(await output('systole service run copy')).toContain('made-up-login');
    expect(await must('systole status --json; systole history events; systole cib export')).not.toContain(
      'made-up-login',
    );
    await cluster.onAll('umount /srv/share');
    expect(await output('systole service run copy')).toContain('/srv/share is not mounted');
    expect(await output('systole service run save')).toContain('/srv/saved is not mounted');
  });

  test("a unit's run ends with all of its processes, and has failed if any had to be terminated", async () => {
    await using cluster = await SystemdCluster.open(await buildDebianPackage(), ['n1']);
    const output = async (script: string): Promise<string> => (await cluster.trySh('n1', script)).stdout;
    await cluster.onAll(String.raw`cd /etc/systemd/system
printf '%s\n' [Service] Type=oneshot KillMode=process 'ExecStart=/bin/sh -c "sleep 4321; true"' >sparing.service
printf '%s\n' [Service] Type=oneshot 'ExecStart=/bin/sh -c "sleep 4322 &"' >leaving.service
printf '%s\n' [Service] Type=oneshot 'ExecStart=/bin/sh -c "(sleep 1; touch /srv/late) &"' 'ExecStopPost=test -e /srv/works' >late.service
printf '%s\n' [Timer] OnBootSec=100d >late.timer
touch /srv/works; systemctl daemon-reload; systemctl start late.timer`);
    await cluster.form();
    await cluster.configure('property fencing-enabled=false');
    for (const job of ['sparing --run-timeout 3s', 'leaving', 'late'])
      await cluster.sh('n1', `set -- ${job}; systole --force service add "$@" --unit $1 --schedule yearly --no-data`);
    expect(await output('systole service run sparing')).toContain('stopped after 3 s');
    expect(await output('systole service run leaving')).toContain('leaving.service left processes running');
    expect(await output('pgrep -fc "^sleep 432[12]"')).toBe('0\n');
    expect(await output('systole service run late && ls /srv/late')).toMatch(/late succeeded.*\/srv\/late/s);
    expect(await output('rm /srv/works; systole service run late')).toContain('late failed');
    await cluster.sh('n1', 'systole --force service remove late');
    expect(await output('systemctl show -p RemainAfterExit late')).toBe('RemainAfterExit=no\n');
  });

  test('a calendar timer runs once for each due time, and an undo enables it on one node', async () => {
    await using cluster = await SystemdCluster.open(await buildDebianPackage(), ['n1', 'n2']);
    const must = (script: string): Promise<string> => cluster.sh('n1', script);
    const each = (script: string): Promise<string[]> =>
      Promise.all(cluster.nodes.map(async (node) => (await cluster.trySh(node, script)).stdout.trim()));
    const runs = async (): Promise<string> => (await each('cat /srv/runs 2>/dev/null')).join('');
    const install = (schedule: string): Promise<unknown> =>
      cluster.onAll(String.raw`
        cd /etc/systemd/system
        printf '%s\n' [Service] Type=oneshot "ExecStart=/bin/sh -c 'printf x >>/srv/runs'" >bill.service
        printf '%s\n' [Timer] 'OnCalendar=${schedule}' OnCalendar=2099-01-01 Persistent=true [Install] WantedBy=timers.target >bill.timer
        systemctl daemon-reload`);
    await install('2098-01-01');
    await cluster.onAll('systemctl enable --now bill.timer');
    await cluster.form();
    await cluster.configure('property fencing-enabled=false');
    await must('systole service add bill --unit bill.timer --no-data');
    expect(await each('systemctl is-active bill.timer')).toEqual(['inactive', 'inactive']);
    await must('systole --wait configure undo');
    expect((await each('systemctl is-enabled bill.timer')).toSorted()).toEqual(['disabled', 'enabled']);

    await must('systole --wait service add bill --unit bill.timer --no-data');
    await must('systole --wait service stop bill');
    await install(await must("date -u -d '+45 seconds' '+%F %T UTC'"));
    await must('systole service set bill --unit bill.timer');
    await expect.poll(() => must('systole --json service show bill'), poll).not.toContain('2098');
    const next = async (): Promise<number> =>
      (JSON.parse(await must('systole --json status 2>/dev/null || true')) as StatusReport).jobs?.[0]?.next ?? Infinity;
    await expect.poll(async () => (await next()) < Date.now() / 1000, poll).toBe(true);
    expect(await runs()).toBe('');
    await must('systole --wait service start bill');
    await expect.poll(() => must('systole service show bill'), poll).toMatch(/succeeded on n\d/);
    const [holder] = /(?<=succeeded on )n\d/.exec(await must('systole service show bill')) ?? [];
    await must(`systole --wait service move bill ${holder === 'n1' ? 'n2' : 'n1'}`);
    expect([await runs(), await next()]).toEqual([
      'x',
      expect.toSatisfy((at: number) => at > Date.UTC(2098, 6) / 1000),
    ]);
  });
});
