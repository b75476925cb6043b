/**
 * Debian's Patroni with its default timers, `synchronous_mode` and `use_pg_rewind`, on the same kind of machines as
 * Systole's pair. A third machine runs the third etcd member. There is no fencing and no floating IP address.
 */
import { existsSync } from 'node:fs';
import { until } from '../../lab/command.ts';
import { addDataDisks } from '../../lab/data-disks.ts';
import { SystemdCluster } from '../../lab/systemd-cluster.ts';
import { buildVersion } from '../../support/build.ts';
import { backMs, type Contender } from './contender.ts';
import { createDatabase, postgresqlClient } from './postgresql-client.ts';

export const hasPatroni: boolean = ['/usr/bin/patroni', '/usr/bin/etcd'].every((path) => existsSync(path));

const servers = ['n1', 'n2'];
const members = [...servers, 'n3'];
const file = '/etc/patroni/config.yml';

const etcdSettings = (node: string, addressOf: (node: string) => string): string => `
ETCD_LISTEN_PEER_URLS=http://${addressOf(node)}:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://${addressOf(node)}:2380
ETCD_LISTEN_CLIENT_URLS=http://${addressOf(node)}:2379
ETCD_ADVERTISE_CLIENT_URLS=http://${addressOf(node)}:2379
ETCD_INITIAL_CLUSTER=${members.map((one) => `${one}=http://${addressOf(one)}:2380`).join()}`;

function patroniSettings(node: string, addressOf: (node: string) => string): object {
  const at = (port: number): object => ({ listen: `0.0.0.0:${port}`, connect_address: `${addressOf(node)}:${port}` });
  return {
    scope: 'shop',
    name: node,
    restapi: at(8008),
    etcd3: { hosts: members.map((one) => `${addressOf(one)}:2379`) },
    bootstrap: {
      dcs: { synchronous_mode: true, postgresql: { use_pg_rewind: true } },
      pg_hba: ['all', 'replication'].map((database) => `host ${database} all 10.77.0.0/24 scram-sha-256`),
    },
    postgresql: {
      ...at(5432),
      bin_dir: '/usr/lib/postgresql/15/bin',
      data_dir: '/var/lib/postgresql/patroni',
      basebackup: { checkpoint: 'fast' },
      authentication: {
        superuser: { username: 'postgres', password: 'secret' },
        replication: { username: 'replicator', password: 'secret' },
      },
    },
  };
}

export async function patroni(): Promise<Contender> {
  const { debianPackage } = await buildVersion();
  await using stack = new AsyncDisposableStack();
  const cleanUp = stack.use(new AsyncDisposableStack());
  // Systole is installed on these machines, but never started.
  const cluster = stack.use(await SystemdCluster.open(debianPackage, members));
  const { lab } = cluster;
  const addressOf = (node: string): string => lab.address(node);
  await addDataDisks(cluster, '/var/lib/postgresql', '3G', cleanUp);
  await cluster.onAll('rm -rf /etc/init.d/etcd /etc/init.d/patroni /var/lib/etcd/default; systemctl daemon-reload');
  const startEtcd = (node: string): string =>
    `echo '${etcdSettings(node, addressOf)}' >/etc/default/etcd; systemctl enable --now etcd`;
  await Promise.all(members.map((node) => cluster.sh(node, startEtcd(node))));
  for (const node of servers)
    await cluster.sh(
      node,
      `echo '${JSON.stringify(patroniSettings(node, addressOf))}' >${file}; systemctl enable --now patroni`,
    );

  /** Waits until a server passes one of Patroni's health checks, and returns it. */
  const serverThatIs = (role: string): Promise<string> =>
    until(
      `a server is ${role}`,
      async () => {
        for (const node of servers)
          if (
            (await cluster.trySh('client', `curl --noproxy '*' -fsm 2 http://${addressOf(node)}:8008/${role}`)).code ===
            0
          )
            return node;
        return undefined;
      },
      backMs,
      1000,
    );
  await cluster.sh(await serverThatIs('primary'), createDatabase);
  const opened = stack.move();
  return {
    ...postgresqlClient(lab, servers.map(addressOf)),
    primary: () => serverThatIs('synchronous').then(() => serverThatIs('primary')),
    move: (from, to) => cluster.sh(from, `patronictl -c ${file} switchover --leader ${from} --candidate ${to} --force`),
    repair: async (node, fault) => {
      // Systole's fencing powers the machine on when it fails over. Here, somebody else does that at the same stage.
      if (fault === 'power cut') await lab.switchOn(node);
    },
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  };
}
