/** `systole redis setup` and `systole mariadb setup` on machines with systemd, the package, and Debian's servers. */
import { describe, expect, test, vi } from 'vitest';
import { AcknowledgedWrites } from '../lab/acknowledged-writes.ts';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { address, notHere } from './cluster.ts';

const redis = 'REDISCLI_AUTH=secret timeout 5 redis-cli -e';
const mariadb = `timeout 10 mariadb -h ${address} -u app -psecret shop -BNe`;

/** The scripts for each database. `unfit` makes the first node's server unsafe to replicate, and `fix` undoes that. */
const databases = {
  redis: {
    programs: ['redis-server'],
    unit: 'redis-server',
    data: '/var/lib/redis',
    // Without save points, a stop would lose the data.
    seed: `echo 'save ""' >>/etc/redis/redis.conf; systemctl restart redis-server; redis-cli SADD orders 0`,
    unfit: ['true', /n1: it has no password/u],
    fix: 'echo requirepass secret >>/etc/redis/redis.conf; redis-cli CONFIG SET requirepass secret',
    other: ['redis-cli SET precious 1', 'redis-cli DEL precious', '1 key'],
    write: `${redis} -h ${address} SADD orders $i`,
    read: `${redis} -h ${address} SMEMBERS orders`,
    isSandboxed: `grep -q '^NoNewPrivs:.1' /proc/$pid/status; grep -q '^Seccomp:.2' /proc/$pid/status`,
    isEncrypted: `${redis} INFO replication | grep -q master_port:16379`,
  },
  mariadb: {
    programs: ['mariadbd', 'mariadb-backup'],
    unit: 'mariadb',
    data: '/var/lib/mysql',
    seed: `mariadb -e "CREATE DATABASE shop; CREATE TABLE shop.orders (number INT PRIMARY KEY); INSERT INTO shop.orders VALUES (0);
      CREATE USER app IDENTIFIED BY 'secret'; GRANT ALL ON shop.* TO app"`,
    unfit: [`mariadb -e 'CREATE TABLE shop.old (id INT) ENGINE=MyISAM'`, /n1: only InnoDB.* shop\.old \(MyISAM\)/u],
    fix: `mariadb -e 'ALTER TABLE shop.old ENGINE=InnoDB'`,
    other: [`mariadb -e 'CREATE DATABASE precious'`, `mariadb -e 'DROP DATABASE precious'`, 'the database precious'],
    write: `${mariadb} "INSERT INTO orders VALUES ($i)"`,
    read: `${mariadb} 'SELECT number FROM orders'`,
    isSandboxed: `nsenter -t $pid -m test ! -w /etc`,
    isEncrypted: `mariadb -Ee 'SHOW SLAVE STATUS' | grep -q 'Master_SSL_Allowed: Yes'`,
  },
} as const;

const eventually = (check: () => unknown): Promise<unknown> => vi.waitFor(check, { timeout: 120_000, interval: 1000 });

/** Runs the package's scripts as its upgrade does. An application's reference to the unit changes how systemd loads its aliases. */
const upgradePackage = (name: string, unit: string): string => `rm -f /usr/sbin/policy-rc.d
  systemd-run --quiet --unit=application --property=After=${unit}.service sleep infinity
  systemctl daemon-reload
  export DEBIAN_FRONTEND=noninteractive DPKG_MAINTSCRIPT_PACKAGE=${name}
  version=$(dpkg-query -Wf '\${Version}' ${name})
  for step in prerm:upgrade preinst:upgrade postinst:configure; do
    DPKG_MAINTSCRIPT_NAME=\${step%:*} /var/lib/dpkg/info/${name}.\${step%:*} \${step#*:} "$version" </dev/null
  done`;

/** The guide's backup, and its restore on a standby. */
async function restoreRedis(cluster: SystemdCluster): Promise<void> {
  const { shared } = cluster.machines;
  await cluster.onAll('echo REDISCLI_AUTH=secret >/etc/redis-backup.env; chmod 600 /etc/redis-backup.env');
  await cluster.sh(
    'n2',
    `systole service add redis-backup --schedule 03:00 --with redis --no-data --env-file /etc/redis-backup.env \\
      --command 'umask 077 && cd ${shared} && redis-cli --rdb new.rdb && mv new.rdb redis-$(date -I).rdb'
    systole service run redis-backup
    ${redis} -h ${address} SET mistake 1`,
  );
  await cluster.sh(
    'n2',
    `systole --wait service stop redis
    mv /var/lib/redis/appendonlydir /var/lib/redis/appendonlydir.old
    install -o redis ${shared}/redis-*.rdb /var/lib/redis/dump.rdb
    systole --force service promote redis n2
    systole --wait service start redis`,
  );
  await eventually(async () =>
    expect(await cluster.sh('n2', 'systole status')).toMatch(/n2 \(primary\)[^]*standby n1: in sync/u),
  );
  expect(await cluster.sh('n1', `${redis} EXISTS mistake; ${redis} SISMEMBER orders 0`)).toBe('0\n1');
  await cluster.sh(
    'n1',
    'ls -d /var/lib/redis/systole-*/; systole service remove redis-backup; systole service move redis n1',
  );
}

export function describeDatabaseSetup(kind: keyof typeof databases): void {
  const { programs, unit, data, seed, unfit, fix, other, write, read, isEncrypted, isSandboxed } = databases[kind];
  const unmet = needs('ipmi_sim', 'fence_ipmilan', ...programs).unmet;

  describe(`${kind} setup`, { ...skipIf(notHere, unmet), timeout: 900_000 }, () => {
    test('checks first, rolls back, keeps the data, and changes its standbys while one is dead', async () => {
      await using cluster = await SystemdCluster.open(await buildDebianPackage(), ['n1', 'n2', 'n3']);
      const output = async (node: string, script: string): Promise<string> =>
        (await cluster.trySh(node, script)).stdout;
      const setup = `systole ${kind} setup`;
      const first = `${setup} --ip ${address}/24 --data-from n1 --standby n2`;
      const footprint = `systemctl is-enabled ${unit}; systemctl is-active ${unit}; cat /etc/redis/* | grep -vx 'appendonly yes' | grep . | cksum
        ls /etc/systemd/system; find /etc/systole -name password; systole configure show | grep -v ^#`;
      await cluster.onAll(`rm -f /etc/init.d/${unit}; systemctl enable --now ${unit}`);
      await cluster.form();
      await cluster.enableFencing();

      await cluster.sh('n1', `${seed}\n${unfit[0]}`);
      await cluster.sh('n2', other[0]);
      expect(await output('n3', `${setup} --ip ${address}/24`)).toContain('cannot tell which node has the data');
      const refusal = await output('n3', first);
      expect(refusal).toMatch(unfit[1]);
      expect(refusal).toContain(`n2: it contains ${other[2]}`);
      await cluster.sh('n1', fix);
      await cluster.sh('n2', other[1]);

      // The standby cannot store the credentials.
      const before = await cluster.sh('n1', footprint);
      await cluster.sh('n2', 'touch /etc/systole/databases');
      expect(await output('n3', first)).toContain('were rolled back');
      expect(await cluster.sh('n1', footprint)).toBe(before);
      await cluster.sh('n2', `rm /etc/systole/databases; systemctl is-active ${unit}`);

      expect(await cluster.sh('n3', first)).toMatch(
        /n1 is the primary.*\nn2 is a standby: in sync, 0 s behind, can be promoted/u,
      );
      await cluster.sh('n2', isEncrypted);
      if (kind === 'redis') await restoreRedis(cluster);
      const writes = new AcknowledgedWrites(cluster.lab.client, write);
      const expectNoLoss = async (): Promise<void> => {
        await writes.continue();
        expect(await writes.lost(() => cluster.sh('client', read))).toEqual([]);
        expect(await cluster.sh('client', read)).toMatch(/^0$/mu);
      };
      await expectNoLoss();
      expect(await cluster.sh('n1', 'systole status')).toContain('standby n2: in sync, 0 s behind, can be promoted');
      expect(await cluster.sh('n1', 'systole status')).not.toContain('second copy');
      expect(await cluster.sh('n1', 'systole export | tee /root/stack.yaml')).not.toContain('omits');

      const readPid = `pid=$(cut -d ' ' -f 1 /run/resource-agents/${kind}-${kind}-server/pid)`;
      for (const node of ['n2', 'n1'])
        await cluster.sh(node, `${readPid}; ${isSandboxed}\n${upgradePackage(`${kind}-server`, unit)}\nkill -0 $pid`);
      await expectNoLoss();

      await cluster.sh('n1', `systole service move ${kind} n2`);
      await expectNoLoss();
      expect(await cluster.sh('n1', `${setup} --ip ${address}/24 --standby n2`)).toContain('Nothing was changed');
      expect(await cluster.sh('n1', 'systole --dry-run apply /root/stack.yaml')).not.toContain('standby');

      await cluster.configure('property fencing-action=off');
      await cluster.lab.powerOff('n1');
      await eventually(async () => expect(await output('n2', 'systole status')).toMatch(/n1\s+offline *$/mu));
      expect(await cluster.sh('n2', `${setup} --standby n3`)).toMatch(
        /n3 is a standby: in sync[^]*n1 is no longer a standby/u,
      );
      await expectNoLoss();

      // As after a reinstallation.
      await cluster.sh('n3', 'systole --wait node standby');
      await cluster.sh(
        'n3',
        `rm -r /etc/systole/databases; find ${data} -mindepth 1 -delete; systemctl unmask ${unit}`,
      );
      await cluster.sh('n3', 'systole node online');
      await eventually(async () => expect(await output('n2', 'systole status')).toContain('standby n3: in sync'));
      await cluster.sh('n2', `systole service move ${kind} n3`);
      await expectNoLoss();

      // Otherwise the frozen server would be restarted as the primary.
      await eventually(async () => expect(await output('n2', 'systole status')).toContain('standby n2: in sync'));
      await cluster.sh('n3', `kill -STOP "$(cut -d ' ' -f 1 /run/resource-agents/${kind}-${kind}-server/pid)"`);
      await eventually(async () =>
        expect(await output('n2', 'systole status')).toMatch(/does not respond[^]*standby n3: in sync/u),
      );
      await expectNoLoss();
    });
  });
}
