/**
 * Two PostgreSQL servers managed by Debian's repmgr, with short timeouts. There is no fencing and no floating
 * IP address, so the client tries both servers concurrently.
 */
import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Lab } from '../../lab/cluster.ts';
import { until } from '../../lab/command.ts';
import { makeDisks, programs } from '../../netns/postgresql.ts';
import { backMs, type Contender } from './contender.ts';

const nodes = ['n1', 'n2'] as const;
const asPostgres = ['runuser', '-u', 'postgres', '--'];
const psql = (host: string): string => `PGCONNECT_TIMEOUT=2 ${programs}/psql -h ${host} -U postgres -qtAc`;
const unheard = (): void => undefined;

export const hasRepmgr: boolean = existsSync(`${programs}/repmgrd`);

const query = async (lab: Lab, node: string, text: string): Promise<string> =>
  (await lab.client.tryRun(['sh', '-c', `${psql(lab.address(node))} "${text}"`])).stdout.trim();

/** Returns the node on which a query returns true. */
const nodeWhere = (lab: Lab, text: string): Promise<string> =>
  until(
    text,
    async () => {
      for (const node of nodes) if (lab.machine(node).isOn && (await query(lab, node, text)) === 't') return node;
      return undefined;
    },
    backMs,
    500,
  );

const writable = (lab: Lab): Promise<string> => nodeWhere(lab, 'SELECT NOT pg_is_in_recovery()');

type Managed = Pick<Contender, 'repair'>;

async function pair(manage: (lab: Lab) => Promise<Managed>): Promise<Contender> {
  const lab = await Lab.open({ nodes, prepare: 'install -d -o postgres /run/postgresql &&' });
  try {
    const managed = await manage(lab);
    const follows = "SELECT count(*) = 1 FROM pg_stat_replication WHERE state = 'streaming'";
    await query(lab, await nodeWhere(lab, follows), 'CREATE TABLE orders (number INT PRIMARY KEY)');
    const inserts = nodes.map((node) => `${psql(lab.address(node))} "INSERT INTO orders VALUES ($i)" && echo &`);
    return {
      ...managed,
      lab,
      server: 'postgres',
      insert: `{ ${inserts.join(' ')} } | read -r _`,
      stored: async () =>
        new Set((await query(lab, await writable(lab), 'SELECT * FROM orders')).split('\n').map(Number)),
      primary: () => nodeWhere(lab, follows),
      [Symbol.asyncDispose]: () => lab.close(),
    };
  } catch (error) {
    await lab.close();
    throw error;
  }
}

/**
 * Asynchronous replication. The primary is declared dead after 3 attempts, 1 s apart. Switchover needs SSH and is not
 * measured.
 */
export const repmgr = (work: string): Promise<Contender> =>
  pair(async (lab) => {
    const data = (node: string): string => join(work, node, 'main');
    const file = (node: string): string => join(work, node, 'repmgr.conf');
    const tool = (node: string): string => `${programs}/repmgr -f ${file(node)}`;
    const on = (node: string, command: string): Promise<string> =>
      lab.machine(node).run(...asPostgres, 'sh', '-c', command);
    const start = async (node: string, role: string): Promise<void> => {
      await on(
        node,
        `${programs}/pg_ctl -D ${data(node)} -l ${work}/${node}/log start && ${tool(node)} ${role} register -F`,
      );
      const daemon = [`${programs}/repmgrd`, '-f', file(node), '--daemonize=false', '--no-pid-file'];
      lab.machine(node).start([...asPostgres, ...daemon], unheard);
    };
    const follow = async (node: string): Promise<void> => {
      await rm(data(node), { recursive: true });
      await on(node, `${tool(node)} -h ${lab.address(await writable(lab))} -U postgres -d postgres -c standby clone`);
      await start(node, 'standby');
    };
    const settings = ["listen_addresses = '*'", "shared_preload_libraries = 'repmgr'", "wal_keep_size = '64MB'"];
    await makeDisks({ work, nodes, settings });
    for (const [index, node] of nodes.entries()) {
      const values = {
        node_id: index + 1,
        node_name: node,
        conninfo: `host=${lab.address(node)} user=postgres dbname=postgres connect_timeout=2 tcp_user_timeout=2000`,
        data_directory: data(node),
        pg_bindir: programs,
        failover: 'automatic',
        promote_command: `${tool(node)} standby promote`,
        follow_command: `${tool(node)} standby follow`,
        monitor_interval_secs: 1,
        reconnect_attempts: 3,
        reconnect_interval: 1,
      };
      await writeFile(
        file(node),
        Object.entries(values).map(([name, value]) => `${name}='${value}'\n`),
      );
    }
    await start('n1', 'primary');
    await follow('n2');
    return {
      repair: async (node) => {
        await lab.powerOff(node);
        await lab.switchOn(node);
        await follow(node);
      },
    };
  });
