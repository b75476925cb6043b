/** The database suite: each kind of database, in each deployment, with settings and faults that a seed decides. */
import { join } from 'node:path';
import process from 'node:process';
import { addDataDisks, dataDiskNeeds } from '../../lab/data-disks.ts';
import type { SystemdCluster } from '../../lab/systemd-cluster.ts';
import { Choices } from '../../soak/random.ts';
import type { Fault } from '../faults.ts';
import { serviceAddress, type Setup } from '../setup.ts';
import { soakFaults } from '../soak.ts';
import type { Database, Setting } from './database.ts';
import { commonFaults, stalled } from './faults.ts';
import { mariadb } from './mariadb.ts';
import { postgresql } from './postgresql.ts';
import { redis } from './redis.ts';

export const databases: readonly Database[] = [mariadb, redis, postgresql];

export interface Deployment {
  readonly name: string;
  readonly database: Database;
  readonly nodes: readonly string[];
  /** Further options of the setup command. */
  readonly options: string;
}

const [pair, trio] = [
  ['n1', 'n2'],
  ['n1', 'n2', 'n3'],
];

export const deployments: readonly Deployment[] = databases.flatMap((database) => [
  { name: database.kind, database, nodes: trio, options: '' },
  { name: `${database.kind}-pair`, database, nodes: pair, options: '' },
  ...(database.hasStrictMode ? [{ name: `${database.kind}-strict`, database, nodes: trio, options: '--strict' }] : []),
]);

/** The probability with which a run has each non-default setting. */
const settingShare = 0.4;

interface Selection {
  /** The length of a random sequence of faults. By default, each fault is caused once. */
  readonly count?: number | undefined;
  /** The names of the settings to use, instead of random ones. */
  readonly settings?: RegExp | undefined;
}

export interface DatabaseCase {
  readonly settings: readonly string[];
  readonly setup: Setup;
  readonly faults: readonly Fault[];
}

export function databaseCase(deployment: Deployment, seed: number, { count, settings }: Selection = {}): DatabaseCase {
  const { database, nodes } = deployment;
  const choices = new Choices(seed);
  const faultSeed = choices.seed();
  const chosen = Object.entries(database.settings).filter(
    ([name]) => settings?.test(name) ?? choices.chance(settingShare),
  );
  const kinds = [...commonFaults(database), ...database.faults].filter(({ nodesMin = 0 }) => nodesMin <= nodes.length);
  return {
    settings: chosen.map(([name]) => name),
    setup: setupOf(
      deployment,
      chosen.map(([, setting]) => setting),
    ),
    faults:
      count === undefined
        ? kinds.map((kind, index) => ({
            ...kind,
            inject: (scene) => kind.inject(scene, new Choices(faultSeed + index)),
          }))
        : soakFaults(kinds, faultSeed, count),
  };
}

/** Each node has a stand-alone server, as after `apt install`, and that of n1 has the data. */
async function installServers(
  cluster: SystemdCluster,
  database: Database,
  settings: readonly Setting[],
): Promise<void> {
  const files = [`shared=${cluster.machines.shared}`, database.prepare, ...settings.map((one) => one.files ?? '')];
  for (const node of cluster.nodes) await cluster.sh(node, files.join('\n'));
  await cluster.onAll(`rm -f /etc/init.d/${database.unit}; systemctl enable --now ${database.unit}`);
  await cluster.sh('n1', [database.schema, ...settings.map((one) => one.statements ?? '')].join('\n'));
}

function setupOf({ name, database, nodes, options }: Deployment, settings: readonly Setting[]): Setup {
  const { kind, dataDirectory, isReady, bulkWrite, lossMsMax } = database;
  const standbys = nodes.slice(1).map((node) => `--standby ${node}`);
  const addresses = nodes.map((_, index) => `10.77.0.${index + 1}`);
  return {
    ...database,
    name,
    nodes,
    needs: [...database.needs, ...dataDiskNeeds, 'nft', 'fsfreeze', 'openssl'],
    install: async (cluster, cleanUp) => {
      await addDataDisks(cluster, dataDirectory, '3G', cleanUp);
      await installServers(cluster, database, settings);
    },
    configure: `systole ${kind} setup --ip ${serviceAddress}/24 --data-from n1 ${standbys.join(' ')} ${options}`,
    resource: database.service,
    clients: [process.execPath, join(import.meta.dirname, 'clients.ts'), kind, serviceAddress, addresses.join()],
    restart: `systemctl restart ${database.unit}`,
    standby: { isReady, replication: { broken: stalled(database), bulkWrite, lossMsMax } },
  };
}
