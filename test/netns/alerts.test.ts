/** Alerts on real daemons: Debian's unmodified sample agents, and messages to receivers on the client machine. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { StatusReport } from '@systole/api';
import type { AlertMessage } from '@systole/alerts/message-text';
import { describe, expect, test } from 'vitest';
import type { Lab } from '../lab/cluster.ts';
import { sleep } from '../lab/command.ts';
import { skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere, openCluster, web } from './cluster.ts';

const samples = '/usr/share/pacemaker/alerts';
const noSamples = existsSync(`${samples}/alert_file.sh.sample`)
  ? notHere
  : `${samples} is not there: it comes with Pacemaker's packages`;

/**
 * Stubs for the programs that the samples call, first on each machine's PATH. They append their input to world-writable
 * files.
 */
const programs = [
  'mkdir -m 755 /run/systole', // the same mode as in the unit file
  'mkdir -m 1777 /run/told',
  'mount -t tmpfs -o mode=755 tmpfs /usr/local/sbin',
  String.raw`printf '#!/bin/sh\n{ echo "arguments: $*"; cat; echo; } >> /run/told/sendmail\n' > /usr/local/sbin/sendmail`,
  String.raw`printf '#!/bin/sh\necho "$*" >> /run/told/snmptrap\n' > /usr/local/sbin/snmptrap`,
  'chmod 755 /usr/local/sbin/sendmail /usr/local/sbin/snmptrap',
  '',
].join(' && ');

const alerts = `${web}
property cluster-name=trial
alert file ${samples}/alert_file.sh.sample to /run/told/events
alert smtp ${samples}/alert_smtp.sh.sample attributes email_sender=cluster@example.com select nodes fencing to ops@example.com
alert snmp ${samples}/alert_snmp.sh.sample attributes trap_binary=/usr/local/sbin/snmptrap trap_snmp_persistent_dir=/run/told meta timestamp-format="%Y-%m-%d,%H:%M:%S.%01N" to 192.0.2.1
`;

describe('Pacemaker’s sample agents', skipIf(noSamples), () => {
  test('report a failure, a lost node and its fencing', async () => {
    await using cluster = await openCluster(alerts, { prepare: programs });
    const { lab } = cluster;
    const told = (node: string, file: string): Promise<string> =>
      lab.machine(node).run('sh', '-c', `cat /run/told/${file} 2>/dev/null || true`);
    const first = await cluster.runsOn('www');
    expect(first).toBe('n1');
    expect(await told('n1', 'events')).toMatch(
      /^\d\d:\d\d:\d\d\.\d{6}: Resource operation 'start' for 'www' on 'n1': OK$/m,
    );
    expect(await told('n2', 'events')).not.toContain("'start' for 'www'");

    await lab.powerOff('n1');
    await cluster.runsOn('www', 'n2', 'n1');
    for (const node of ['n2', 'n3']) {
      const events = await lab.until('the fencing is told', async () => {
        const text = await told(node, 'events');
        return text.includes('Fencing') ? text : undefined;
      });
      expect(events).toMatch(/Node 'n1' is now 'lost'/);
      expect(events).toMatch(/Fencing Operation reboot of n1 by n[23] for .*: OK \(ref=/);
      const [sent, traps] = [await told(node, 'sendmail'), await told(node, 'snmptrap')];
      expect(sent).toMatch(/arguments: -t -r cluster@example.com\n/);
      expect(sent).toMatch(/^Subject: .* trial: Node 'n1' is now 'lost'$/m);
      expect(sent).toMatch(/^To: ops@example.com$/m);
      expect(traps).toMatch(
        /-v 2c -c public 192.0.2.1 .*PACEMAKER-MIB::pacemakerNotificationNode s n1 .*Description s lost/,
      );
    }
  }, 180_000);
});

interface Told {
  readonly by: 'webhook' | 'post';
  readonly text: string;
}

const receivers = '10.77.0.250';

const messages = `${web}
alert chat systole:webhook meta digest=3s summary=5s to http://${receivers}:8000/hook
alert ops systole:mail attributes server=${receivers}:2525 from=cluster@example.com meta digest=3s summary=5s to ops@example.com
alert dead systole:webhook meta summary=5s to http://${receivers}:9/nobody
`;

describe('webhook and email alerts', skipIf(notHere), () => {
  test('report a rollback, a failed undo, and a lost node exactly once, even if it was the sender', async () => {
    let told: readonly Told[] = [];
    const beforeDaemons = async (lab: Lab): Promise<void> => {
      let isReady = false;
      const program = [process.execPath, join(root, 'test/lab/message-receiver.ts'), receivers, '8000', '2525'];
      lab.client.start(program, (line, stream) => {
        if (stream === 'stdout' && line === '"ready"') isReady = true;
        else if (stream === 'stdout') told = JSON.parse(line) as readonly Told[];
      });
      await lab.until('the receivers listen', () => isReady);
    };
    await using cluster = await openCluster(messages, { beforeDaemons });
    const { lab } = cluster;
    const webhooks = (): readonly AlertMessage[] =>
      told.filter(({ by }) => by === 'webhook').map(({ text }) => JSON.parse(text) as AlertMessage);
    expect(await cluster.runsOn('www')).toBe('n1');
    const first = await lab.until('the start is told', () =>
      webhooks().find(({ events }) => events.some(({ text }) => text.includes('started on n1'))),
    );
    expect(first).toMatchObject({ format: 'systole-alert/1', cluster: 'lab' });

    const { code, stdout } = await lab.trySystole('n2', ['alert', 'test']);
    expect(code).toBe(1);
    expect(stdout).toMatch(
      /^chat +http:\S+ +delivered in .*\nops +ops@example.com +delivered in .*\ndead +.*delivery failed: .*ECONNREFUSED/m,
    );

    await lab.systole('n2', 'service', 'add', 'worker', '--command', 'sleep 600', '--no-data', '--force');
    const deploy = await lab.trySystole('n2', ['service', 'deploy', 'worker', '--run', 'false', '--undo', 'false']);
    expect(deploy.stderr).toContain('the rollback is incomplete');
    for (const line of [
      /"service deploy worker.* was rolled back: .*--run failed/,
      /is unfit for worker.*--undo failed/,
    ])
      await lab.until(`a message matches ${line}`, () => webhooks().some(({ text }) => line.test(text)));

    // Power off the node that has sent the alerts so far.
    await lab.powerOff(first.node);
    const [survivor = ''] = ['n1', 'n2', 'n3'].filter((name) => name !== first.node);
    await lab.until('its fencing is told', () =>
      webhooks().some(({ text }) => text.includes(`${first.node} was fenced`)),
    );
    await lab.settled(['n1', 'n2', 'n3'].filter((name) => name !== first.node));
    await lab.until('all is told by post', () =>
      told.some(({ by, text }) => by === 'post' && text.includes('was fenced')),
    );
    await sleep(8000);

    // The power cut may have come before the sender could tell the others about its last delivery, which is then repeated.
    const failover = webhooks().findIndex(({ text }) => text.includes(`${first.node} is lost`));
    const unconfirmed = webhooks().findLastIndex(({ node }, index) => node === first.node && index < failover);
    const ids = webhooks()
      .toSpliced(unconfirmed, 1)
      .flatMap(({ events }) => events.map(({ id }) => id));
    expect(new Set(ids).size).toBe(ids.length);
    const lost = told.filter(({ text }) => text.includes(`${first.node} is lost: heartbeat timeout`));
    expect(lost.map(({ by }) => by).toSorted()).toEqual(['post', 'webhook']);
    expect(lost.find(({ by }) => by === 'post')?.text).toMatch(/^To: ops@example.com$/m);
    // Nothing listens at that address. The cluster keeps working and reports the failed delivery.
    await lab.until('the cluster is idle, also if the fenced node is rejoining', async () => {
      const status = await lab.ask<StatusReport>(survivor, 'GET', '/v1/status');
      return status.transition.state === 'idle';
    });
    const failures = lab.log.filter(({ event, alert }) => event === 'alert.failed' && alert === 'dead');
    expect(failures[0]?.msg).toContain('ECONNREFUSED');
  }, 180_000);
});
