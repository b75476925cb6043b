/** The databases that replicate themselves: the READMEs of their examples, and the setup of Redis and MariaDB. */
import { expect, test } from 'vitest';
import { AcknowledgedWrites } from '../lab/acknowledged-writes.ts';
import { platform } from '../lab/platform.ts';
import { describeDatabaseSetup } from './database-setup.ts';
import { describeExamples, ExampleCluster } from './example-cluster.ts';

const psql = 'PGPASSWORD=secret PGCONNECT_TIMEOUT=2 timeout 10 psql -h 10.77.0.100 -U app -qtAc';

/** Starts a client. @returns a check that it can write, and that no acknowledged write has been lost. */
async function startClient(cluster: ExampleCluster, write: string, read: string): Promise<() => Promise<void>> {
  const writes = new AcknowledgedWrites(cluster.lab.client, write);
  await writes.continue();
  return async () => {
    await writes.continue();
    expect(await writes.lost(() => cluster.sh('client', read))).toEqual([]);
  };
}

async function startPostgresqlClient(cluster: ExampleCluster): Promise<() => Promise<void>> {
  await cluster.sh('client', `${psql} 'CREATE TABLE orders (number INT)'`);
  return startClient(cluster, `${psql} "INSERT INTO orders VALUES ($i)"`, `${psql} 'SELECT number FROM orders'`);
}

describeExamples(() => {
  test('postgresql keeps every acknowledged row through a power cut, a rejoin, a switchover and its recipe', async () => {
    await using cluster = await ExampleCluster.open('postgresql', { nodes: ['n1', 'n2'], section: 'Set up' });
    const synchronized = (standby: string): Promise<void> =>
      cluster.eventually(async () =>
        expect(await cluster.sh(standby, 'systole service show database')).toContain(`${standby} current`),
      );
    await cluster.follow('Set up');
    await cluster.expectNoWarnings();
    const first = await cluster.holderOf('address');
    const second = first === 'n1' ? 'n2' : 'n1';
    await synchronized(second);
    await cluster.expectHealthy();
    const expectNoLoss = await startPostgresqlClient(cluster);

    await cluster.powerOff(first);
    await expectNoLoss();
    expect(await cluster.holderOf('address')).toBe(second);

    await synchronized(first);
    await cluster.expectHealthy();

    await cluster.patchAndRestart();
    await expectNoLoss();

    await cluster.remove('address', 'database', 'pgsql');
    await cluster.sh(
      'n1',
      `systole --force script run postgresql nodes="n1 n2" version=${platform.postgresql} ip=10.77.0.100 cidr_netmask=24`,
    );
    await expectNoLoss();
    await cluster.expectNoWarnings();
    await cluster.expectHealthy();
  });

  test('postgresql setup keeps the data of both nodes, and can be repeated', async () => {
    await using cluster = await ExampleCluster.open('postgresql', { nodes: ['n1', 'n2'], section: 'Set up' });
    const local = (node: string, statement: string): Promise<string> =>
      cluster.sh(node, `runuser -l postgres -c 'psql -qtAc "${statement}"'`);
    const setUp = 'systole postgresql setup --ip 10.77.0.100/24';
    for (const node of ['n1', 'n2']) await local(node, `CREATE TABLE from_${node} AS SELECT 1`);
    expect((await cluster.trySh('n1', setUp)).stdout).toContain('contains from_n2 in the database postgres');
    await local('n2', 'DROP TABLE from_n2');
    expect((await cluster.trySh('n1', setUp)).stdout).toContain('would not start PostgreSQL on n1');
    await cluster.sh('n1', `systole configure load update fencing.crm\n${setUp}\n${setUp}`);
    await cluster.sh('n2', `${setUp}\n${setUp}`);
    expect(await local('n2', 'TABLE from_n1')).toBe('1');
    expect(await cluster.sh('n1', 'systole configure show')).not.toContain('setup-password');
    await cluster.expectHealthy();
  });

  test('postgresql with PAF keeps every acknowledged row through a power cut, a rejoin and a switchover', async () => {
    await using cluster = await ExampleCluster.open('postgresql', {
      nodes: ['n1', 'n2', 'n3'],
      section: 'Install PAF',
      formsCluster: false,
    });
    await cluster.follow('Install PAF');
    await cluster.form();
    await cluster.follow('Set up PAF');
    await cluster.expectNoWarnings();
    await cluster.expectHealthy();
    const expectNoLoss = await startPostgresqlClient(cluster);

    await cluster.powerOff('n1');
    await expectNoLoss();
    expect(cluster.lab.machine('n1').isOn).toBe(false);

    await cluster.lab.boot('n1');
    await cluster.eventually(() => cluster.sh('n1', 'systemctl is-active multi-user.target'));
    await cluster.follow('Rejoin a failed primary with PAF', { 'the failed primary': ['n1'] });
    const bothStandbysFollow = (): Promise<void> =>
      cluster.eventually(async () =>
        expect(await cluster.sh('client', `${psql} 'SELECT count(*) FROM pg_stat_replication'`)).toBe('2'),
      );
    await bothStandbysFollow();

    await cluster.eventually(() => cluster.sh('n2', 'systole resource move database n1'));
    await expectNoLoss();
    expect(await cluster.holderOf('address')).toBe('n1');
    expect(await cluster.fencedNodes()).toEqual(['n1']);

    await bothStandbysFollow();
    await cluster.patchAndRestart();
    await expectNoLoss();
  });
});

describeDatabaseSetup('redis');
describeDatabaseSetup('mariadb');
