/** The PostgreSQL pair of the example on real daemons, with a client that writes continuously. */
import { chmod, mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Lab } from '../lab/cluster.ts';
import { until } from '../lab/command.ts';
import { withConsoleUser } from '../lab/console-user.ts';
import { example } from '../lab/example.ts';
import { needs } from '../support/needs.ts';
import { notHere, openCluster, type TestCluster } from './cluster.ts';
import { inDataDirectory, makeDisks, pgsqlDisks, prepare, programs, startWriter, type Writer } from './postgresql.ts';

export const noPair = notHere ?? needs(`${programs}/postgres`).unmet;

export const data = '/var/lib/postgresql/15/main';

const timeoutMs = 150_000;
const nodes = ['n1', 'n2'];

interface Roles {
  readonly primary: string;
  readonly standby: string;
}

export class PostgresqlPair implements AsyncDisposable {
  readonly cluster: TestCluster;
  readonly lab: Lab;
  readonly #stack: AsyncDisposableStack;
  #writer: Writer | undefined;

  private constructor(cluster: TestCluster, stack: AsyncDisposableStack) {
    this.cluster = cluster;
    this.lab = cluster.lab;
    this.#stack = stack;
  }

  /** The default configuration is the example's. */
  static async open(configuration?: string): Promise<PostgresqlPair> {
    await using stack = new AsyncDisposableStack();
    const { path: work } = stack.use(await mkdtempDisposable(join(tmpdir(), 'systole-pgsql-')));
    await chmod(work, 0o755); // the database user must be able to traverse it
    await makeDisks(pgsqlDisks(work));
    const cluster = stack.use(
      await openCluster(configuration ?? (await example('postgresql/postgresql.crm', inDataDirectory)), {
        nodes,
        quorum: { two_node: true },
        settings: { timing: { profile: 'wan' } },
        prepare: withConsoleUser + prepare(work),
      }),
    );
    return new PostgresqlPair(cluster, stack.move());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync();
  }

  sh(node: string, script: string): Promise<string> {
    return this.lab.machine(node).run('sh', '-ec', script);
  }

  /** Runs a statement on a node's own server. The result is empty if that fails. */
  async sql(node: string, statement: string): Promise<string> {
    if (!this.lab.machine(node).isOn) return '';
    const psql = ['timeout', '20', `${programs}/psql`, '-h', '/run/postgresql', '-U', 'postgres', '-qtAc', statement];
    return (await this.lab.machine(node).tryRun(psql)).stdout.trim();
  }

  serverLog(node: string): Promise<string> {
    return this.sh(node, 'cat /var/lib/pgsql/server.log');
  }

  /** Waits until a command on a node prints something. */
  async untilPrints(node: string, command: string, pattern: RegExp): Promise<void> {
    let output = '';
    const matches = async (): Promise<boolean> => {
      if (this.lab.machine(node).isOn) output = (await this.lab.trySystole(node, command.split(' '))).stdout;
      return pattern.test(output);
    };
    await until(`"${command}" prints ${pattern}`, matches, timeoutMs, 1000).catch((error: unknown) => {
      throw new Error(`it printed: ${output}`, { cause: error });
    });
  }

  untilReplication(node: string, pattern: RegExp): Promise<void> {
    return this.untilPrints(node, `node status-attr ${node} show replication-pgsql`, pattern);
  }

  /** Waits until the client can write, and checks that it has lost nothing. */
  async expectNoLoss(): Promise<void> {
    this.#writer ??= await startWriter(this.cluster);
    await this.#writer.more(10);
    expect(await this.#writer.lost()).toEqual([]);
    expect(this.cluster.watch.overlaps()).toEqual([]);
  }

  /** Waits for a primary with a synchronous standby, and checks that nothing is lost. */
  async expectRedundancy(expectedPrimary?: string): Promise<Roles> {
    const roles = await until('the pair is redundant', () => this.#roles(expectedPrimary), timeoutMs, 1000).catch(
      async (error: unknown) => {
        const running = nodes.filter((node) => this.lab.machine(node).isOn);
        const logs = await Promise.all(running.map((node) => this.sh(node, 'tail -n 30 /var/lib/pgsql/server.log')));
        const { stdout } = await this.lab.trySystole(running[0] ?? '', ['status', 'full']);
        throw new Error([stdout, ...logs].join('\n\n'), { cause: error });
      },
    );
    await this.expectNoLoss();
    return roles;
  }

  async #roles(expectedPrimary: string | undefined): Promise<Roles | undefined> {
    for (const primary of expectedPrimary === undefined ? nodes : [expectedPrimary]) {
      const standby = primary === 'n1' ? 'n2' : 'n1';
      if ((await this.sql(primary, 'SELECT sync_state FROM pg_stat_replication')) !== 'sync') continue;
      const { stdout } = await this.lab.trySystole(primary, ['service', 'show', 'database']);
      // With rep_mode, the record is a node attribute.
      const attribute = await this.lab.trySystole(primary, ['node', 'attribute', standby, 'show', 'pgsql-data-status']);
      if (stdout.includes(`${standby} current`) || attribute.stdout.includes('STREAMING|SYNC'))
        return { primary, standby };
    }
    return undefined;
  }

  /** Makes the standby's connections to the primary time out, while the cluster's own traffic continues. */
  async breakReplication(standby: string): Promise<void> {
    const chain = 'add table ip broken; add chain ip broken out { type filter hook output priority 0; }';
    await this.sh(standby, `nft '${chain}; add rule ip broken out oifname != lo tcp dport 5432 drop'`);
    await this.untilPrints(standby, 'service show database', new RegExp(`${standby} outdated`));
  }

  async repairReplication(standby: string): Promise<void> {
    await this.sh(standby, 'nft delete table ip broken');
  }
}
